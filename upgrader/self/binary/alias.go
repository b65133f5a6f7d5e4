package binary

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// A supervisor runs `heal` from the previous binary, which it expects beside the path that it starts. If that
// path is a symlink, the previous binary is beside the symlink's target instead. An alias bridges the gap: it
// is a second symlink, beside the first, to the previous binary. The alias is never removed, and dangles
// between upgrades.

// startedLink returns the symlink through which a supervisor started this process, if there is one.
func (o *Own) startedLink() (link Sidecars, found bool) {
	if !o.supervised() || len(os.Args) == 0 {
		return link, false
	}
	path, err := exec.LookPath(os.Args[0])
	if err != nil {
		return link, false
	}
	if path, err = filepath.Abs(path); err != nil {
		return link, false
	}
	info, err := os.Lstat(path)
	return Sidecars{Executable: path}, err == nil && info.Mode()&os.ModeSymlink != 0
}

// aliased reports whether the alias beside link is in place.
func (o *Own) aliased(link Sidecars) bool {
	target, err := os.Readlink(link.Previous())
	return err == nil && target == o.Previous()
}

// makeAlias creates the alias, if the supervisor needs one.
func (o *Own) makeAlias() error {
	link, found := o.startedLink()
	if !found || o.aliased(link) {
		return nil
	}
	if err := os.Remove(link.Previous()); err != nil && !errors.Is(err, os.ErrNotExist) {
		return err
	}
	if err := os.Symlink(o.Previous(), link.Previous()); err != nil {
		return err
	}
	return durable.SyncDir(link.Dir())
}

// aliasFindings reports a symlink through which the supervisor could not restore the previous binary.
func (o *Own) aliasFindings() []Finding {
	const name = "symlink healable"
	link, found := o.startedLink()
	if !found {
		return nil
	}
	if target, err := filepath.EvalSymlinks(link.Executable); err == nil && target != o.Path {
		return []Finding{{name, link.Executable, fmt.Sprintf("the supervisor starts this symlink, which now points to %s, but this member runs %s", target, o.Path),
			"point the symlink at the running binary, or restart this member"}}
	}
	if o.aliased(link) {
		return nil
	}
	if err := tryReplace(link); err != nil {
		return []Finding{{name, link.Executable, "the supervisor starts this symlink, and would not find the previous binary beside it: " + err.Error(),
			fmt.Sprintf("run `ln -sf %s %s` once, or let the supervisor start %s",
				shellword.Quote(o.Previous()), shellword.Quote(link.Previous()), o.Path)}}
	}
	return nil
}
