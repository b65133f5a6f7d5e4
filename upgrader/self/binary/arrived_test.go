package binary

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Arrived skips hashing only for the file that was hashed for the attempt.
func TestLocateAfterExec_DoesNotRehashKnownFile(t *testing.T) {
	own, err := Locate()
	if err != nil {
		t.Fatal(err)
	}
	info, err := os.Stat(own.Path)
	if err != nil {
		t.Fatal(err)
	}
	hashed, _, err := IdentifyPath(own.Path)
	if err != nil {
		t.Fatal(err)
	}
	hashed.Changed = info.ModTime().UnixNano() // it was renamed since
	other, written := hashed, hashed
	other.Size++
	written.Changed--
	t.Cleanup(func() {
		if err := own.Records().Close(); err != nil {
			t.Error(err)
		}
	})
	const stated = "sha256:stated"
	for _, one := range []struct {
		name string
		next FileID
		want string
	}{
		{"same file", hashed, stated},
		{"modified since", written, own.Image},
		{"another file was hashed", other, own.Image},
	} {
		if err := own.Records().Begin(Attempt{V: SidecarVersion, Upgrade: "u", Number: 1, NewImage: stated, Next: one.next}); err != nil {
			t.Fatal(err)
		}
		if got, err := Arrived(); err != nil || got.Image != one.want {
			t.Errorf("%s: %+v, %v", one.name, got, err)
		}
	}
}

func TestPreviousDigest_CachedOnlyIfUnchanged(t *testing.T) {
	self, errSelf := os.Executable()
	next, _, err := IdentifyPath(self)
	if err := errors.Join(errSelf, err); err != nil {
		t.Fatal(err)
	}
	hashed := time.Unix(0, next.Changed)
	const stated = "sha256:stated" // not the file's digest, so that Kept succeeds only without reading
	for name, c := range map[string]struct {
		written time.Time
		image   string
		later   func(path string) error
		trusted bool
	}{
		"unwritten":          {written: hashed.Add(-time.Hour), image: "new", trusted: true},
		"written since":      {written: hashed.Add(time.Hour), image: "new"},
		"another image runs": {written: hashed.Add(-time.Hour), image: "other"},
		"damaged afterwards": {written: hashed.Add(-time.Hour), image: "new", later: func(path string) error { return os.Truncate(path, 1) }},
	} {
		t.Run(name, func(t *testing.T) {
			own := &Own{Path: filepath.Join(t.TempDir(), "theseusd"), Image: c.image}
			err := errors.Join(os.WriteFile(own.Previous(), []byte("old"), 0o700), os.Chtimes(own.Previous(), c.written, c.written),
				own.Records().Begin(Attempt{V: SidecarVersion, Upgrade: "u", Number: 1, OldImage: stated, NewImage: "new", Next: next}))
			before, errOpen := os.Open(own.Previous())
			if err := errors.Join(err, errOpen); err != nil {
				t.Fatal(err)
			}
			defer before.Close()
			own.Succeeds(before)
			if c.later != nil {
				if err := c.later(own.Previous()); err != nil {
					t.Fatal(err)
				}
			}
			if _, err := own.Kept(stated); (err == nil) != c.trusted {
				t.Errorf("got %v, want trusted = %t", err, c.trusted)
			}
		})
	}
}
