package tree

import (
	"errors"
	"os"
	"slices"
	"testing"
)

func TestChanges_NamesThatAreNotUTF8(t *testing.T) {
	const acute, grave = "opt/app/\xfc/caf\xe9", "opt/app/\xfc/caf\xe8" // the index has one spelling for both
	for want, change := range map[string]func(dir string) error{
		"": func(string) error { return nil },
		"/" + acute + " was changed": func(dir string) error {
			return errors.Join(os.Chmod(dir+acute, 0o644), os.WriteFile(dir+acute, []byte("x"), 0))
		},
		"/opt/app/\xff\xff was added":           func(dir string) error { return os.WriteFile(dir+"opt/app/\xff\xff", nil, 0o644) },
		"/opt/app/\ufffd/caf\ufffd was deleted": func(dir string) error { return os.Remove(dir + acute) },
	} {
		dir, index := t.TempDir(), t.TempDir()+"/index"
		entries := archive(t, file(acute), file(grave), link("opt/app/link", "\xfc/caf\xe9"))
		if err := Unpack(t.Context(), entries, dir, layout); err != nil {
			t.Fatal(err)
		}
		if _, err := WriteIndex(dir, index); err != nil {
			t.Fatal(err)
		}
		if err := change(dir + "/"); err != nil {
			t.Fatal(err)
		}
		changes, err := Changes(dir, index)
		var got []string
		for _, c := range changes {
			got = append(got, c.String())
		}
		if asWanted := slices.Equal(got, []string{want}) || len(got)+len(want) == 0; err != nil || !asWanted {
			t.Errorf("got %q, %v; want %q", got, err, want)
		}
	}
}
