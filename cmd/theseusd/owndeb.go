package main

import (
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"regexp"
	"slices"
	"strings"
	"sync"
)

// This file warns if Debian's unrelated package "theseus" could replace, or has replaced, this project's
// deb.

const (
	debRemedy = "install the deb of this release with `apt-get install ./theseus_VERSION-1_ARCH.deb`, which keeps the member's data; do not purge first (docs/install.md)"

	debExposed  = "`apt upgrade` can replace this host's package theseus with Debian's unrelated one of that name, which removes the CLI and the units: " + debRemedy
	debReplaced = "Debian's unrelated package theseus has replaced Theseus on this host, so the member will not start again: " + debRemedy
)

// ownDebWatch rereads dpkg's package list whenever it changes.
type ownDebWatch struct {
	Root string // the host's root directory; "" is the real one
	Log  *slog.Logger

	mu     sync.Mutex
	read   fs.FileInfo
	issues []string
}

// Issues returns the present warning, if any, and logs each new one.
func (w *ownDebWatch) Issues() []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	path := w.Root + "/var/lib/dpkg/status"
	now, err := os.Stat(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err == nil && (w.read == nil || !now.ModTime().Equal(w.read.ModTime()) || now.Size() != w.read.Size()) {
		w.read = now
		w.update(path)
	}
	return w.issues
}

func (w *ownDebWatch) update(path string) {
	status, err := os.ReadFile(path)
	if err != nil {
		w.Log.Warn("cannot tell whether apt can replace Theseus", "error", err)
		return
	}
	found := debWarnings(string(status))
	if len(found) > 0 && !slices.Equal(found, w.issues) {
		w.Log.Warn(found[0])
	}
	w.issues = found
}

// debWarnings checks dpkg's entry for "theseus". If Debian's package has replaced ours, the entry still lists
// our configuration file, marked as obsolete. After a downgrade, it lists our apt pin file in the same way.
func debWarnings(status string) []string {
	_, entry, _ := strings.Cut("\n"+status, "\nPackage: theseus\n")
	entry, _, _ = strings.Cut(entry, "\n\n")
	has := func(line string) bool { return regexp.MustCompile("(?m)^" + line + "$").MatchString(entry) }
	switch {
	case has(` /etc/theseus/config.yaml \S+ obsolete`):
		return []string{debReplaced}
	case has(` /etc/theseus/config.yaml \S+`) && has("Status: install ok installed") && has("Version: [^:\n]*") && !has(" /etc/apt/preferences.d/theseus .*"):
		return []string{debExposed}
	}
	return nil
}
