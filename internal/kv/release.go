package kv

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// release holds the file "release" next to the binary: VERSION [FAULT [DELAY]]. It lets one binary act as
// many versions, including bad ones. A real service compiles its version in.
type release struct {
	version string
	fault   string
	delay   time.Duration // for the fault "sickens": how long the instance stays healthy
}

// knownFault matches the faults:
//
//	exits          the instance exits at once, and start fails
//	never-healthy  it runs, and healthy fails
//	sickens        healthy fails from DELAY (default 1s) after its first success
//	wrong-version  running-version prints 0.0.1
//	COMMAND-fails  that command fails, and does nothing else
//	COMMAND-hangs  that command hangs
//
// A fault belongs to the program that runs the command. drain and stop run before the switch, so drain-fails
// and stop-hangs affect the upgrade from such a build. KV_FAULT replaces the fault: in a host's env file for
// the commands, and in the supervisor's environment for the instance.
var knownFault = lazyregexp.New(`^(|exits|never-healthy|sickens|wrong-version|(start|stop|drain|undrain|hand-over|safe-to-stop|check|backup)-(fails|hangs))$`)

func loadRelease() (release, error) {
	// Resolve symlinks to find the release file in this binary's own tree.
	program, err := os.Executable()
	if err == nil {
		program, err = filepath.EvalSymlinks(program)
	}
	if err != nil {
		return release{}, err
	}
	file := filepath.Join(filepath.Dir(program), "release")
	text, err := os.ReadFile(file)
	if err != nil {
		return release{}, fmt.Errorf("%w: write the version into that file", err)
	}
	words := append(strings.Fields(string(text)), "", "", "")
	r := release{version: words[0], fault: cmp.Or(os.Getenv("KV_FAULT"), words[1])}
	if r.delay, err = time.ParseDuration(cmp.Or(words[2], "1s")); err != nil || r.version == "" || !knownFault.MatchString(r.fault) {
		return r, fmt.Errorf("%s: expected VERSION [FAULT [DELAY]], with a fault (here or in KV_FAULT) that internal/kv/release.go lists", file)
	}
	return r, nil
}

// misbehave fails or hangs if the fault applies to command.
func (r release) misbehave(command string) error {
	switch {
	case r.fault == command+"-hangs":
		time.Sleep(time.Hour)
		fallthrough
	case r.fault == command+"-fails", r.fault == "exits" && command == "serve":
		return errors.New("this build has the fault " + r.fault)
	}
	return nil
}
