package staging

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging/archivefile"
)

// mislabels are binaries whose stamps do not match a 1.1.0 package.
var mislabels = []struct {
	what, program string
	content       func(program string) string // returns the binary's content
	names         []string
}{
	{"a daemon of an earlier version", "theseusd", func(p string) string { return release.StampText(p, "1.0.1") },
		[]string{"version 1.0.1", "the package states 1.1.0", "--version 1.0.1", "make build VERSION=1.1.0"}},
	{"a daemon of another build of the version", "theseusd", func(p string) string { return release.StampText(p, "1.1.0+7") },
		[]string{"version 1.1.0+7", "the package states 1.1.0"}},
	{"a CLI of another version", "theseus", func(p string) string { return release.StampText(p, "1.2.0") },
		[]string{"version 1.2.0", "the package states 1.1.0"}},
	{"a daemon without a stamp", "theseusd", func(string) string { return "a program" },
		[]string{"does not state its version", "protocol level 3", "make build VERSION=1.1.0"}},
	{"a CLI in place of the daemon", "theseusd", func(string) string { return release.StampText("theseus", "1.1.0") },
		[]string{"is theseus 1.1.0, not theseusd"}},
	{"a daemon with two stamps", "theseusd", func(p string) string { return release.StampText(p, "1.1.0") + release.StampText(p, "1.0.0") },
		[]string{"more than once", "1.1.0, then 1.0.0"}},
}

// A binary that differs from the manifest is refused even if the signature is valid.
func TestVerify_WrongVersionStamp(t *testing.T) {
	key, trust := newKey(t)
	var rows []refusalCase
	for _, m := range mislabels {
		name := "bin/linux/amd64/" + m.program
		rows = append(rows, refusalCase{m.what, func(d *draft) { d.replace(name, m.content(m.program)) }, model.Refused, append(m.names, name)})
	}
	rows = append(rows, refusalCase{"a daemon of an earlier version for one platform of two", func(d *draft) {
		d.replace("bin/linux/arm64/theseusd", release.StampText("theseusd", "1.0.1"))
	}, model.Refused, []string{"bin/linux/arm64/theseusd", "1.0.1", "1.1.0"}})
	refuse(t, rows, key, trust, formats...)
}

func TestBuild_WrongVersionStamp(t *testing.T) {
	for _, m := range mislabels {
		t.Run(m.what, func(t *testing.T) {
			programs := bins(t, "linux/amd64")
			path := filepath.Join(programs["linux/amd64"], m.program)
			write(t, path, m.content(m.program))
			for _, f := range formats {
				err := Build(io.Discard, Recipe{Version: "1.1.0", Bins: programs, Format: f})
				checkProblem(t, err, model.Refused, append(m.names, path)...)
			}
		})
	}
}

func TestSignFile_WrongVersionStamp(t *testing.T) {
	key, _ := newKey(t)
	d := good(nil)
	d.replace("bin/linux/amd64/theseusd", release.StampText("theseusd", "1.0.1"))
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
		_, err := verify(release.StampText("theseusd", "1.0.1"))
		checkProblem(t, err, model.Refused, name, "1.0.1")
	}
}
