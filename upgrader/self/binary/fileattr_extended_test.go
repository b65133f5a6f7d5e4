package binary

import (
	"os"
	"testing"

	"golang.org/x/sys/unix"
)

func TestApply_ReplacesXattrs(t *testing.T) {
	dir := newTestDirs(t, os.Geteuid()).bin // t.TempDir may be in memory, which has such attributes only from Linux 6.6 on
	one, other := file(t, dir, "one", ""), file(t, dir, "other", "")
	for path, name := range map[string]string{one: "user.inventory", other: "user.other"} {
		if err := unix.Setxattr(path, name, []byte("42"), 0); err != nil {
			t.Fatalf("this test needs a file system with attributes: %v", err)
		}
	}
	want, err := AttributesOf(one)
	if err == nil {
		err = want.Apply(t.Context(), other)
	}
	if err != nil {
		t.Fatal(err)
	}
	if got, err := AttributesOf(other); got != want || err != nil || want.xattrs == "" {
		t.Errorf("attributes = %s, %v; want %s", got, err, want)
	}
}
