package demo

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"

	"github.com/theseusd/theseus/cmd/theseus/setup"
	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
)

const (
	badNotes = `A faulty release: it crashes at startup.
Start the upgrade and watch the first member. It is reverted, and the others are not touched.
Then unstage this package, and try the good one.
`
	goodNotes = `A release that works.
Members are upgraded one at a time, the leader last, while clients write to all of them.
It can be rolled back until it is completed.
`
)

// releaseOf is the demo's daemon, and the packages to try on it.
type releaseOf struct {
	daemon   string
	key      string // the public key of the packages; made for this run
	signer   *staging.Key
	packages []string // in the order to try them
}

// makeRelease makes three versions of the installed theseusd below dir: one to run, a bad one and
// a good one.
func makeRelease(dir string) (r releaseOf, err error) {
	path, err := setup.Daemon()
	if err != nil {
		return r, err
	}
	binary, err := os.ReadFile(path)
	if err != nil {
		return r, err
	}
	var found release.StampFinder
	found.Write(binary)
	stamps := found.Stamps()
	if len(stamps) != 1 {
		return r, fmt.Errorf("%s has no version: install a release, or run `make try` in the source tree", path)
	}
	// The version string is overwritten inside the binary, so the demo's version must have the same length as
	// the real one.
	version := func(patch int) string {
		return fmt.Sprintf("1%s.0.%d", strings.Repeat("0", len(stamps[0].Version)-5), patch)
	}
	relabelled := func(patch int) []byte { return release.Relabel(binary, stamps[0], version(patch)) }

	r = releaseOf{daemon: filepath.Join(dir, "theseusd"), key: filepath.Join(dir, "demo.key.pub")}
	if err := errors.Join(localrun.WriteProgram(r.daemon, bytes.NewReader(relabelled(0))), staging.Keygen(filepath.Join(dir, "demo.key"), "")); err != nil {
		return r, err
	}
	key, err := staging.LoadKey(filepath.Join(dir, "demo.key"), "")
	if err != nil {
		return r, err
	}
	r.signer = &key
	// The bad build has a malformed route. It passes its trial run, and panics when it builds its router.
	bad := bytes.ReplaceAll(relabelled(1), []byte("/livez"), []byte("!livez"))
	for i, p := range []struct {
		name, notes string
		binary      []byte
	}{{"bad", badNotes, bad}, {"good", goodNotes, relabelled(2)}} {
		bin, file := filepath.Join(dir, p.name), filepath.Join(dir, fmt.Sprintf("theseus-%s-%s.zip", p.name, version(i+1)))
		err := errors.Join(os.Mkdir(bin, 0o755), os.WriteFile(filepath.Join(bin, "theseusd"), p.binary, 0o644))
		if err == nil {
			err = staging.BuildFile(file, staging.Recipe{Version: version(i + 1), Key: &key, Notes: []byte(p.notes),
				Bins: map[string]string{runtime.GOOS + "/" + runtime.GOARCH: bin}})
		}
		if err := errors.Join(err, os.RemoveAll(bin)); err != nil {
			return r, err
		}
		r.packages = append(r.packages, file)
	}
	return r, nil
}
