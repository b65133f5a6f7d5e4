package turn

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// This file holds up a run without a bake, if a host that went first has lasting losses.

// pathHostHeld asks a member for its unaccepted losses in the run with an ID.
const pathHostHeld = "/host/held"

// held describes the losses of a host that keep the other hosts waiting.
type held struct {
	Network []string `json:"network,omitempty"`
	Other   []string `json:"other,omitempty"`
}

func (h held) all() []string { return slices.Concat(h.Other, h.Network) }

func (k *Keeper) unacceptedLosses(ctx context.Context, run string) (held, error) {
	w, now, err := k.tidyWatches(ctx)
	if err != nil {
		return held{}, err
	}
	p, err := k.Look()
	if k.hasNewFix(p.ByID(run)) { // the losses of earlier runs are not its fault
		w.Lost = nil
		w.Remembered = nil
		maps.DeleteFunc(w.Runs, func(id string, _ *watch) bool { return id != run })
	}
	return w.losses(now), err
}

// LeftLosses describes the losses that ended runs have left on this host, and that nobody has accepted. It returns "" for none.
func (k *Keeper) LeftLosses(ctx context.Context) (string, error) {
	if !k.hasWatches() {
		return "", nil
	}
	if _, _, err := k.tidyWatches(ctx); err != nil {
		return "", err
	}
	w, err := k.readWatches() // unlike tidyWatches, also during a turn or a maintenance
	if err != nil || len(w.Lost)+len(w.Remembered) == 0 {
		return "", err
	}
	now, err := k.System.Condition(ctx)
	if err != nil {
		return "", err
	}
	if now, err = k.forWatches(ctx, now); err != nil {
		return "", err
	}
	w.Runs = nil // an open run judges its own losses
	return natural.List(w.losses(now).all(), 2), nil
}

func (k *Keeper) askLosses(ctx context.Context, id, run string) (lost held, err error) {
	err = k.Cluster.Call(ctx, id, pathHostHeld, run, &lost)
	return lost, err
}

// hasNewFix reports whether this host has had its turn in a patch of named packages that is not a repetition. up may be nil.
func (k *Keeper) hasNewFix(up *model.Upgrade) bool {
	if !patch.IsPatch(up) || len(up.Archive.Hosts.Packages) == 0 || up.Runs > 1 {
		return false
	}
	row := up.Member(k.Self.ID)
	return row != nil && row.Step == model.StepDone
}

// HeldError is the error of CheckLosses for a host that has losses.
type HeldError struct{ Wait model.PatchWait }

func (e HeldError) Error() string {
	w := e.Wait
	return fmt.Sprintf("%s%s`%s --ignore %s`", w.Why, legacy.AcceptAdvice[w.Cause], kind.CommandFor(w.Run, "resume"), w.Cause)
}

// CheckLosses returns an error if one of the hosts has a lasting loss that nobody has accepted.
func (k *Keeper) CheckLosses(ctx context.Context, up *model.Upgrade, hosts map[string]model.Member) error {
	ctx, cancel := context.WithTimeout(ctx, faultsLimit)
	defer cancel()
	type answer struct{ err error }
	found := local.AskAll(hosts, func(id string) (answer, bool) {
		name := hosts[id].Name
		lost, err := k.askLosses(ctx, id, up.ID)
		if err != nil {
			return answer{errors.New(name + " could not be checked: " + ledger.Brief(peer.Silence(err)))}, true
		}
		w := model.PatchWait{Cause: model.WaitNetwork, Hosts: []string{name}, Run: up.ID,
			Why: fmt.Sprintf("on %s, %.250s", name, natural.List(lost.all(), 2))} // the record would cut off the advice after a longer text
		if len(lost.Other) > 0 {
			w.Cause = model.WaitLosses
		}
		return answer{HeldError{w}}, len(lost.all()) > 0 && !up.Options.Accepts(string(w.Cause))
	})
	if len(found) == 0 {
		return nil
	}
	byName := func(a, b string) int { return natural.Compare(hosts[a].Name, hosts[b].Name) }
	return found[slices.MinFunc(slices.Collect(maps.Keys(found)), byName)].err
}
