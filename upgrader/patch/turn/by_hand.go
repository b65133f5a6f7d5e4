package turn

import (
	"cmp"
	"context"
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// maxInCommand limits the packages in a command that a message prints.
const maxInCommand = 8

// downgrades returns host.Needs.Downgrades of the turn's patch. After a round of its undo, t.needs describes that round.
func (t *turn) downgrades(ctx context.Context) map[string]string {
	if t.installation() == t.patchID() {
		return t.needs.Downgrades
	}
	n, err := t.System.Needs(ctx, t.patchID())
	if err != nil {
		t.Log.Warn("could not find the way back by hand", "error", err)
	}
	return n.Downgrades
}

// describeDowngrade returns the way back by hand from the updates that a failed turn has left on a host with dnf, or "". If
// suspects are among them, it names only those. downgrades is host.Needs.Downgrades.
func describeDowngrade(w model.HostWork, downgrades map[string]string) string {
	if patch.UndoResult(&w) == model.Undone {
		return ""
	}
	reverted := cmp.Or(w.Undo, &model.HostUndo{}).Reverted
	left := without(system.NamesOf(patch.Suspects(w)), reverted)
	if len(left) == 0 {
		left = without(system.NamesOf(w.Packages), reverted)
	}
	var specs []string
	for _, name := range left {
		if spec := downgrades[name]; spec != "" {
			specs = append(specs, spec)
		}
	}
	const lead = "; to go back by hand, if a repository has the old versions: `sudo dnf downgrade "
	switch {
	case len(specs) == 0:
		return ""
	case len(specs) > maxInCommand:
		return lead + "NAME-VERSION...` with those that `theseus run show -o wide` lists"
	}
	return lead + strings.Join(specs, " ") + "`"
}
