package system

import (
	"context"
	"fmt"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/host/hazard"
	"github.com/theseusd/theseus/model"
)

// Recheck returns an error if root has ruled out one of the frozen changes since the freeze. The rest of the list
// may depend on that change, so the patch has to be planned again. Recheck is cheap while no setting changes.
func (p Patch) Recheck(ctx context.Context, c Config, changes []model.PackageChange) error {
	const remedy = "nothing was installed on this host; start the patch again, which will leave that out"
	key := fmt.Sprint(StateKey(p.Manager), c.Exclude)
	if key == readText(p.file("checked")) {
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
		return fmt.Errorf("%s was excluded in host.yaml after the patch had started: %s", hazard.List(names, 5), remedy)
	}
	if len(changes) == 0 || p.Manager.CheckLocks() != nil { // the installation waits for the lock, and checks again
		return nil
	}
	names, err := p.Manager.barred(ctx, p, installed, changes)
	if err != nil {
		return err
	}
	if len(names) > 0 {
		return fmt.Errorf("%s was held or pinned, or lost its source, after the patch had started: %s", hazard.List(names, 5), remedy)
	}
	os.WriteFile(p.file("checked"), []byte(key), 0o644) // without the file, the next call only takes longer
	return nil
}
