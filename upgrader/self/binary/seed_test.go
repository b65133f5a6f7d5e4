package binary

import (
	"os"
	"path/filepath"
	"testing"
)

func TestSeed_KeepsClaimedBinary(t *testing.T) {
	own, err := RunningImage()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		name         string
		there, owned bool
		kept         bool
	}{
		{"missing", false, false, false},
		{"unclaimed", true, false, false},
		{"claimed", true, true, true},
		{"claimed but deleted", false, true, false},
	} {
		t.Run(c.name, func(t *testing.T) {
			files := Sidecars{Executable: filepath.Join(t.TempDir(), "theseusd")}
			if c.there {
				if err := os.WriteFile(files.Executable, []byte("another release"), 0o755); err != nil {
					t.Fatal(err)
				}
			}
			if c.owned {
				if err := files.Write("owner", ownership{SidecarVersion, "/var/lib/theseus"}); err != nil {
					t.Fatal(err)
				}
			}
			for range 2 { // it is called before each start
				if err := Seed(files.Executable); err != nil {
					t.Fatal(err)
				}
			}
			got, err := ImageOf(files.Executable)
			if kept := got != own; err != nil || kept != c.kept {
				t.Errorf("kept: %v, want %v (%v)", kept, c.kept, err)
			}
			if info, err := os.Stat(files.Executable); err != nil || info.Mode() != 0o755 {
				t.Errorf("its mode is %v (%v)", info.Mode(), err)
			}
		})
	}
}

func TestSeed_MissingDirectory(t *testing.T) {
	if err := Seed(filepath.Join(t.TempDir(), "none", "theseusd")); err == nil {
		t.Error("Seed succeeded in a missing directory")
	}
}
