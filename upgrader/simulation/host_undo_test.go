package simulation

import (
	"context"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
)

// hostUndo is a scenario of patches on hosts that keep their old versions. Its second run may be `host undo`.
const hostUndo kind = "host-undo"

// incurable breaks the victim's services with the patch, and the undo does not help.
const incurable flaw = "incurable"

// wayBack holds the packages of a host's last patch that are not undone yet.
type wayBack struct {
	run      string
	packages []string
	begun    time.Time
}

func drawUndoScenario(rng *rand.Rand) scenario {
	s := drawHostScenario(rng, hostPatch)
	s.keeps = true
	size, first := s.voters+s.observers, &s.runs[0]
	first.flaw = pick(rng, unhealthy, unhealthy, unhealthy, failsInstall, incurable, ignoresReboot)
	first.updates[first.victim] = pick(rng, []string{dbLib}, []string{eager}, []string{dbLib, kernel}, []string{webLib, messaging})
	if !oneIn(rng, 4) {
		fault := pick(rng, "holder-crash", "holder-power-cut", "holder-power-cut", "neighbour", "lock", "quorum", "give-up")
		first.events = slices.Insert(first.events, 0, event{at: pick(rng, beforeUndo, whileUndoing, afterUndo), name: fault})
	}
	s.runs[1] = drawHostRun(rng, hostPatch, size)
	s.runs[1].order.Undo = !oneIn(rng, 3)
	return s
}

func (m *machine) undoesTurn() bool { return strings.HasSuffix(m.patch.run, host.UndoSuffix) }

// undoMoment returns how far the undo of a host's failed turn has come.
func (m *machine) undoMoment() moment {
	switch {
	case !m.undoesTurn():
		return anyMoment
	case m.patch.done:
		return afterUndo
	case m.patch.ends.IsZero():
		return beforeUndo
	}
	return whileUndoing
}

func (w *world) wayBackOf(m *member, p simulationPatch) *host.WayBack {
	if !w.keeps {
		return nil
	}
	back := &host.WayBack{}
	if slices.Contains(p.packages, kernel) {
		back.Stays = []model.Staying{{Packages: []string{kernel}, Why: "a kernel"}}
	}
	if p.undo || p.run == m.back.run {
		back.Begun = m.back.begun
	}
	return back
}

func (m *machine) keep(p simulationPatch) {
	if !p.undo {
		m.back = wayBack{p.run, lists.Without(p.packages, func(name string) bool { return name == kernel }), time.Now()}
	}
}

func (w *world) finishUndo(m *member) {
	w.note(m.id, "has reinstalled")
	if m.undoesTurn() && m.patch.run != m.back.run+host.UndoSuffix || m.back.packages == nil {
		w.fail("%s undoes another patch, or one twice", m.id)
	}
	m.patch.ends = time.Time{}
	m.patch.done = true
	m.broken = w.hasFlaw(m, incurable)
	m.pending = slices.Compact(slices.Sorted(slices.Values(append(m.pending, m.back.packages...))))
	m.back.packages = nil
	for _, in := range m.instances {
		in.replaced = in.replaced || !in.stopped && affects(m.patch.packages, in)
	}
}

// checkUndone requires that the record of a failed turn is true, and that a turn is undone if nothing prevents that.
func (w *world) checkUndone(m *member, up *model.Upgrade) {
	undo := up.Member(m.id).Host.Undo
	left := m.back.run == up.RunID() && len(m.back.packages) > 0
	calm := len(w.current.events) == 0 && w.current.absence == 0
	switch {
	case undo != nil && undo.Result == model.Undone:
		w.note(m.id, "is undone")
		w.checkInService(m)
		if left || slices.ContainsFunc(m.instances, func(in *instance) bool { return in.replaced }) {
			w.fail("%s counts as undone, and has or runs new versions", m.id)
		}
	case m.back.run == up.RunID() && (left || m.undoesTurn() && m.patch.done) && !w.hasFlaw(m, incurable) && calm:
		w.fail("the turn of %s was not undone", m.id)
	}
}

func (fakeSystem) KeepAs(context.Context, string, host.Lineage) error { return nil }

// Links finds none, so each undo has one round.
func (fakeSystem) Links(context.Context, string, []string) (host.Links, error) {
	return host.Links{}, nil
}

func (s fakeSystem) FreezeRound(ctx context.Context, run string, keep []string, _ host.Round) (host.Frozen, error) {
	return s.Freeze(ctx, run+host.UndoSuffix, keep, model.HostRun{Patch: true, Undo: true})
}

func (fakeSystem) Shield(context.Context, string, []string) error { return nil }

func (fakeSystem) RestartPostponed(context.Context, string) (host.Result, error) {
	return host.Result{}, nil
}
