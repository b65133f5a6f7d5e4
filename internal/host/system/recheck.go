package system

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

const (
	checkedFile = "checked"   // holds the state of the host at the last check that has passed
	skippedFile = "unchecked" // exists if a lock has prevented a check since then
)

// skipCheck makes Install wait for another Recheck, since the process that prevents this one may end at any moment.
func (p Patch) skipCheck() error { return os.WriteFile(p.file(skippedFile), nil, 0o644) }

func (p Patch) owesCheck() bool { return !p.Begun() && exists(p.file(skippedFile)) }

func (p Patch) noteChecked(key string) error {
	os.WriteFile(p.file(checkedFile), []byte(key), 0o644) // without the file, the next check only takes longer
	return os.RemoveAll(p.file(skippedFile))
}

// Recheck returns an error if root has ruled out one of the frozen changes since the freeze. The rest of the list
// may depend on that change, so the patch has to be planned again. Recheck is cheap while no setting changes.
func (p Patch) Recheck(ctx context.Context, c Config, changes []model.PackageChange) error {
	const remedy = "nothing was installed on this host; start the patch again, which will leave that out"
	key := fmt.Sprint(StateKey(p.Manager), c.Exclude)
	if p.IsUndo() {
		key += filesKey(KeptDir+keptRecord, KeptDir+"/*/*.deb")
	}
	if key == readText(p.file(checkedFile)) && !p.owesCheck() {
		return nil
	}
	if p.IsUndo() {
		return p.recheckUndo(ctx, c, key, changes)
	}
	installed, err := p.Manager.versions(ctx)
	if err != nil {
		return err
	}
	if err := p.noteBlocked(ctx, installed, changes); err != nil {
		return err
	}
	changes = slices.DeleteFunc(p.remaining(installed, changes), installed.has)
	if names := slices.DeleteFunc(namesOf(changes), func(name string) bool { return !c.excludes(name) }); len(names) > 0 {
		return fmt.Errorf("%s was excluded in host.yaml after the patch had started: %s", natural.List(names, 5), remedy)
	}
	if p.Manager.CheckLocks() != nil {
		return p.skipCheck()
	}
	if len(changes) == 0 {
		return p.noteChecked(key)
	}
	names, err := p.Manager.barred(ctx, p, installed, changes)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("%s was held or pinned, or lost its source, after the patch had started: %s", natural.List(names, 5), remedy)
	}
	return p.noteChecked(key)
}
