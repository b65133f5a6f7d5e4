package release

import (
	"os"
	"runtime"
	"testing"
)

func platformOf(t *testing.T, file []byte, by int) string {
	t.Helper()
	var f StampFinder
	for len(file) > 0 {
		n := min(by, len(file))
		if _, err := f.Write(file[:n]); err != nil {
			t.Fatal(err)
		}
		file = file[n:]
	}
	return f.Platform()
}

func TestPlatform_Headers(t *testing.T) {
	const rest = "\x01\x00\x00\x00\x00\x00\x00\x00\x00"
	for header, want := range map[string]string{
		"\x7fELF\x02\x01\x01\x00" + rest[1:] + "\x02\x00\x3e\x00": "linux/amd64",
		"\x7fELF\x02\x01\x01\x03" + rest[1:] + "\x03\x00\x3e\x00": "linux/amd64",
		"\x7fELF\x02\x01\x01\x00" + rest[1:] + "\x02\x00\xb7\x00": "linux/arm64",
		"\x7fELF\x02\x01\x01\x09" + rest[1:] + "\x02\x00\x3e\x00": "freebsd/amd64",
		"\x7fELF\x01\x01\x01\x00" + rest[1:] + "\x02\x00\x28\x00": "linux/arm",
		"\x7fELF\x02\x02\x01\x00" + rest[1:] + "\x00\x02\x00\x16": "linux/s390x",
		"\x7fELF\x01\x01\x01\x00" + rest[1:] + "\x02\x00\x3e\x00": "linux/EM_X86_64 ELFCLASS32 ELFDATA2LSB",
		"\xcf\xfa\xed\xfe\x0c\x00\x00\x01" + rest + rest:          "darwin/arm64",
		"MZ\x90\x00" + rest + rest:                                "windows/any",
		"#!/bin/sh\nexec something else\n":                        "",
		"\x7fELF\x02\x01":                                         "",
		"":                                                        "",
	} {
		for _, by := range []int{1, 7, 1 << 20} {
			if got := platformOf(t, []byte(header), by); got != want {
				t.Errorf("%q, %d bytes at a time: %s, want %s", header, by, got, want)
			}
		}
	}
}

func TestPlatform_OwnBinary(t *testing.T) {
	raw, err := os.ReadFile("/proc/self/exe")
	if err != nil {
		t.Fatal(err)
	}
	if got, want := platformOf(t, raw, 1<<20), runtime.GOOS+"/"+runtime.GOARCH; got != want {
		t.Errorf("%s, want %s", got, want)
	}
}
