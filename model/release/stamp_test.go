package release

import (
	"bytes"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func find(t *testing.T, bytes []byte, by int) []Stamp {
	t.Helper()
	var f StampFinder
	for len(bytes) > 0 {
		n := min(by, len(bytes))
		if _, err := f.Write(bytes[:n]); err != nil {
			t.Fatal(err)
		}
		bytes = bytes[n:]
	}
	first := f.Stamps()
	if diff := cmp.Diff(first, f.Stamps()); diff != "" {
		t.Errorf("second call of Stamps differs: %s", diff)
	}
	return first
}

func TestFinder_Stamps(t *testing.T) {
	one := Stamp{"theseusd", "1.1.0-rc.1+7"}
	text := StampText(one.Program, one.Version)
	module := func(version string) string {
		return "\x00path\tgithub.com/theseusd/theseus/cmd/theseusd\nmod\tgithub.com/theseusd/theseus\t" + version + "\th1:x\n"
	}
	rows := []struct {
		what, file string
		want       []Stamp
	}{
		{"nothing", "", nil},
		{"alone", text, []Stamp{one}},
		{"between zeros", "\x7fELF" + strings.Repeat("\x00", 500) + text + strings.Repeat("\x00", 500), []Stamp{one}},
		{"after an unterminated stamp", prefix + "theseusd=" + text, []Stamp{one}},
		{"after a bare prefix", prefix + strings.Repeat("x", limit) + text, []Stamp{one}},
		{"twice", text + text, []Stamp{one, one}},
		{"five times", strings.Repeat(text, 5), []Stamp{one, one}},
		{"unterminated", text[:len(text)-1], nil},
		{"without a version", StampText("theseusd", ""), nil},
		{"with a space", StampText("theseusd", "1.1.0 beta"), nil},
		{"a module's version", module("v1.2.3"), []Stamp{{"theseusd", "1.2.3"}}},
		{"twice, as Go writes it", strings.Repeat(module("v1.2.3-rc.1"), 2), []Stamp{{"theseusd", "1.2.3-rc.1"}}},
		{"a stamp after a module's version", module("v1.2.3") + text, []Stamp{one}},
		{"a checkout", module("(devel)"), nil},
		{"a changed checkout", module("v1.2.3+dirty"), nil},
		{"an untagged commit", module("v1.2.4-0.20260102030405-0123456789ab"), nil},
		{"too long", StampText("theseusd", strings.Repeat("1", limit)), nil},
	}
	for _, r := range rows {
		for _, by := range []int{1, 7, 64, 1 << 20} {
			if diff := cmp.Diff(r.want, find(t, []byte(r.file), by)); diff != "" {
				t.Errorf("%s, %d bytes at a time: %s", r.what, by, diff)
			}
		}
	}
}

func TestFinder_BoundedMemory(t *testing.T) {
	var f StampFinder
	long := bytes.Repeat([]byte(prefix), 1<<16)
	if _, err := f.Write(long); err != nil {
		t.Fatal(err)
	}
	if cap(f.rest) > 4*chunkSize {
		t.Errorf("buffered %d of %d bytes", cap(f.rest), len(long))
	}
}

func TestVersion_Unstamped(t *testing.T) {
	for text, want := range map[string]string{
		"": NoVersion, "1.1.0": NoVersion, StampText("theseusd", "1.1.0"): "1.1.0", StampText("theseusd", "v1.1.0"): "1.1.0",
	} {
		if got := StampVersion(text); got != want {
			t.Errorf("%q: %s, want %s", text, got, want)
		}
	}
}
