package binary

import (
	"encoding/json"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// Inherited descriptors must be distinct, and none may be standard input, output or error.
func FuzzInheritance(f *testing.F) {
	f.Add([]byte(`{"v":1,"fds":{"api":3,"raft":4,"lock":5,"left-0":6},"attempt":"u/1","leader":"n1"}`))
	f.Add([]byte(`{"v":1,"fds":{"api":3,"raft":3}}`))
	f.Add([]byte(`{"v":1,"fds":{"api":2}}`))
	f.Add([]byte(`{"v":2}`))
	f.Fuzz(func(t *testing.T, raw []byte) {
		in, err := readInheritance(raw)
		if err != nil {
			return
		}
		taken := map[int]string{}
		for name, fd := range in.Fds {
			if fd < 3 || taken[fd] != "" {
				t.Errorf("%q is descriptor %d, as is %q", name, fd, taken[fd])
			}
			taken[fd] = name + " "
		}
		text, err := json.Marshal(in)
		if err != nil {
			t.Fatal(err)
		}
		again, err := readInheritance(text)
		if diff := cmp.Diff(in, again); err != nil || diff != "" {
			t.Errorf("written again as %s: %v\n%s", text, err, diff)
		}
	})
}
