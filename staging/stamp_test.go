package staging

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/internal/buildstamp"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// mislabels are programs that are not what a package of 1.1.0 calls them.
var mislabels = []struct {
	what, program string
	is            func(program string) string // its bytes
	names         []string
}{
	{"a daemon of an earlier version", "theseusd", func(p string) string { return buildstamp.Text(p, "1.0.1") },
		[]string{"version 1.0.1", "the package states 1.1.0", "--version 1.0.1", "make build VERSION=1.1.0"}},
	{"a daemon of another build of the version", "theseusd", func(p string) string { return buildstamp.Text(p, "1.1.0+7") },
		[]string{"version 1.1.0+7", "the package states 1.1.0"}},
	{"a command line of another version", "theseus", func(p string) string { return buildstamp.Text(p, "1.2.0") },
		[]string{"version 1.2.0", "the package states 1.1.0"}},
	{"a daemon that does not say", "theseusd", func(string) string { return "a program" },
		[]string{"does not state its version", "87bf390", "make build VERSION=1.1.0"}},
	{"a command line in the daemon's place", "theseusd", func(string) string { return buildstamp.Text("theseus", "1.1.0") },
		[]string{"is theseus 1.1.0, not theseusd"}},
	{"a daemon that says two versions", "theseusd", func(p string) string { return buildstamp.Text(p, "1.1.0") + buildstamp.Text(p, "1.0.0") },
		[]string{"more than once", "1.1.0, then 1.0.0"}},
}

// Whoever made the package and signed it: what runs decides.
func TestAPackageWhoseLabelIsNotWhatItsProgramsAreIsRefused(t *testing.T) {
	key, trust := newKey(t)
	var rows []spoiled
	for _, m := range mislabels {
		name := "bin/linux/amd64/" + m.program
		rows = append(rows, spoiled{m.what, func(d *draft) { d.replace(name, m.is(m.program)) }, model.Refused, append(m.names, name)})
	}
	rows = append(rows, spoiled{"a daemon of an earlier version for one platform of two", func(d *draft) {
		d.replace("bin/linux/arm64/theseusd", buildstamp.Text("theseusd", "1.0.1"))
	}, model.Refused, []string{"bin/linux/arm64/theseusd", "1.0.1", "1.1.0"}})
	refuse(t, rows, key, trust, formats...)
}

func TestNoPackageIsBuiltOfProgramsOfAnotherVersion(t *testing.T) {
	for _, m := range mislabels {
		t.Run(m.what, func(t *testing.T) {
			programs := bins(t, "linux/amd64")
			path := filepath.Join(programs["linux/amd64"], m.program)
			write(t, path, m.is(m.program))
			for _, f := range formats {
				err := Build(io.Discard, Recipe{Version: "1.1.0", Bins: programs, Format: f})
				checkProblem(t, err, model.Refused, append(m.names, path)...)
			}
		})
	}
}

func TestAMislabelledPackageIsNotSigned(t *testing.T) {
	key, _ := newKey(t)
	d := good(nil)
	d.replace("bin/linux/amd64/theseusd", buildstamp.Text("theseusd", "1.0.1"))
	for _, f := range formats {
		path := filepath.Join(t.TempDir(), "p")
		if err := os.WriteFile(path, d.in(t, f), 0o644); err != nil {
			t.Fatal(err)
		}
		checkProblem(t, SignFile(t.Context(), path, archivefile.DefaultLimits(), key, false), model.Refused, "1.0.1", "1.1.0")
	}
}

func TestVerify_AllowUnstamped(t *testing.T) {
	const name = "bin/linux/amd64/theseusd"
	for _, f := range formats {
		verify := func(program string) (Facts, error) {
			d := good(nil)
			d.replace(name, program)
			path := filepath.Join(t.TempDir(), "p")
			write(t, path, string(d.in(t, f)))
			return VerifyFile(t.Context(), path, archivefile.DefaultLimits(), Trust{AllowUnsigned: true, AllowUnstamped: true})
		}
		if facts, err := verify("a program"); err != nil || !slices.Equal(facts.Unstamped, []string{name}) {
			t.Errorf("%s: unstamped %q, %v", f, facts.Unstamped, err)
		}
		_, err := verify(buildstamp.Text("theseusd", "1.0.1"))
		checkProblem(t, err, model.Refused, name, "1.0.1")
	}
}
