package galera

import (
	"bytes"
	"testing"
)

func FuzzGreeting(f *testing.F) {
	f.Add([]byte("\x14\x00\x00\x00\x0a10.\x00\x01\x00\x00\x00challeng\x00\xfe\xff"))
	f.Add([]byte("\x17\x00\x00\x00\xff\x10\x04Too many connections"))
	f.Add([]byte("\x00\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, packet []byte) {
		if _, err := readGreeting(bytes.NewReader(packet)); err == nil && packet[4] != 10 {
			t.Errorf("%q passes for a greeting", packet)
		}
	})
}
