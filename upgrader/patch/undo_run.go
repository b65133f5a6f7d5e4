package patch

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
)

// undoAwait is how long an undo waits for a silent host, before it goes on with the others.
const undoAwait = 30 * time.Second

// installations returns the updates that the hosts have received: by their IDs, and all together with the newest first.
func (s *Service) installations(p ledger.Picture) (byHost map[string]patch.Received, all patch.Received, err error) {
	ids := slices.Sorted(maps.Keys(p.Members))
	byHost, err = fsm.Read(s.Records, func(v *fsm.View) (map[string]patch.Received, error) { return v.Received(ids...) })
	for _, id := range ids {
		all = append(all, byHost[id]...)
	}
	slices.SortStableFunc(all, func(a, b patch.Installation) int { return cmp.Compare(b.At, a.At) })
	return byHost, all, err
}

// undoOfRun completes the request of `theseus run undo`, whose order.UndoOf may name any run of a patch. The undo takes the
// hosts that the patch has reached, healthy or not, and reboots and restarts as the patch did.
func (s *Service) undoOfRun(p ledger.Picture, order model.HostRun, o model.Options) (model.HostRun, model.Options, error) {
	byHost, all, err := s.installations(p)
	if err != nil {
		return order, o, err
	}
	named := order.UndoOf
	if order.UndoOf, err = s.patchNamed(all, named); err != nil {
		return order, o, err
	}
	for _, up := range hostRuns(p) {
		if id := patch.AtWork(up); id != "" && patch.PatchID(up) == order.UndoOf {
			return order, o, model.Problemf(model.Conflict, "%s has its turn in that patch: run `%s`, and repeat this command after that turn; "+
				"if the host does not return, end its turn with `theseus host give-up %[1]s`",
				p.Members[id].Name, kind.Command(up, "pause")).About(patch.OpenTurn, up.ID)
		}
	}
	order.Only = nil
	for _, id := range slices.Sorted(maps.Keys(byHost)) {
		if len(byHost[id].Of(order.UndoOf)) > 0 {
			order.Only = append(order.Only, id)
		}
	}
	if len(order.Only) == 0 {
		return order, o, refuseEmptyUndo(all, named)
	}
	last := all.Of(order.UndoOf)[0]
	order.RestartOthers = order.RestartOthers || last.RestartOthers
	if last.NoReboot {
		order.Reboot = model.RebootNever
	}
	o.Ignore = local.AppendMissing(slices.Clone(o.Ignore), model.IgnoreUnhealthy)
	o.Await = cmp.Or(o.Await, undoAwait)
	more := map[string]string{model.OptionParallel: "1"} // only a host's own groups hold it up
	maps.Copy(more, o.More)
	o.More = more
	return order, o, nil
}

// patchNamed returns the ID of the patch that a run belongs to. Only the list of runs knows one that has installed nothing.
func (s *Service) patchNamed(all patch.Received, run string) (string, error) {
	for _, in := range all {
		if in.Patch != "" && (target.Is(run, in.Run) || target.Is(run, in.Patch)) {
			return in.Patch, nil
		}
	}
	runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	named, found := fsm.HistoryItem(runs, run)
	if !found {
		return "", cmp.Or(err, report.RefuseUnknownRun(run))
	}
	if !patch.Updates(&named) {
		return "", model.Problemf(model.Refused, "only a patch can be undone, and the run %s is %s: see `theseus run list`",
			target.Short(named.ID), kind.Of(&named).Name(named.Archive))
	}
	return patch.PatchID(&named), nil
}

// refuseEmptyUndo names the last patch that has installed something.
func refuseEmptyUndo(all patch.Received, run string) error {
	remedy := "`theseus run list` shows the earlier runs"
	if i := slices.IndexFunc(all, func(in patch.Installation) bool { return in.Patch != "" && in.Run < run }); i >= 0 {
		remedy = "for the last patch before it that has installed one, run `" + undoCommand(all[i].Run) + "`"
	}
	return model.Problemf(model.Refused, "no host has kept an update from the run %s, so there is nothing to undo: %s",
		target.Short(run), remedy)
}

// undoEntries returns the versions that the undo of a run withholds: none if an entry explains the fault already, else those
// that present faults point to, or else the whole patch.
func (s *Service) undoEntries(undo *model.Upgrade, evidence []model.PackageChange) ([]model.Withheld, error) {
	p, err := s.Look()
	if err != nil {
		return nil, err
	}
	_, all, err := s.installations(p)
	if err != nil {
		return nil, err
	}
	run := all.Of(undo.Archive.Hosts.UndoOf)
	var last string // the patch's last run; an ID begins with its time
	sources := map[string]string{}
	for _, in := range run {
		last = max(last, in.Run)
		maps.Copy(sources, in.Sources)
	}
	var blamed []model.PackageChange // by its bake; the entries may be those of another bake on that host
	for _, up := range hostRuns(p) {
		if patch.PatchID(up) == undo.Archive.Hosts.UndoOf {
			last = max(last, up.ID)
			blamed = append(blamed, blamedInBake(up)...)
		}
	}
	entries, err := s.Withheld()
	changes := run.Packages()
	explains := func(w model.Withheld) bool {
		earlierFault := slices.ContainsFunc(run, func(in patch.Installation) bool { return in.Run == w.Run })
		inPatch := len(patch.WithheldNames(changes, []model.PackageVersion{w.PackageVersion}, sources)) > 0
		ownFault := w.Run == last || patch.Withholds(w.PackageVersion, blamed, sources)
		return ownFault || inPatch && !earlierFault
	}
	if err != nil || slices.ContainsFunc(entries, explains) {
		return nil, err
	}
	if len(evidence) > 0 {
		return patch.EntriesFor(undo, evidence, sources, "undone by "+undo.By+"; an unhealthy service uses it"), nil
	}
	var whole []model.Withheld
	for _, in := range run { // the hosts may have different versions
		suspects := patch.Suspects(model.HostWork{Packages: in.Packages})
		whole = append(whole, patch.EntriesFor(undo, suspects, sources, "undone by "+undo.By)...)
	}
	slices.SortStableFunc(whole, func(a, b model.Withheld) int { return cmp.Compare(a.String(), b.String()) })
	return slices.Compact(whole), nil
}

func blamedInBake(up *model.Upgrade) (all []model.PackageChange) {
	for _, row := range up.Members {
		if row.Host != nil && row.Host.Blame != nil && row.Host.Blame.InBake {
			all = append(all, row.Host.Blame.Packages...)
		}
	}
	return all
}

// installedElsewhere returns advice for the undo of a run, if later patches such as a catch-up have brought its versions to other hosts.
func (s *Service) installedElsewhere(p ledger.Picture, up *model.Upgrade) (found []model.Finding, err error) {
	order := up.Archive.Hosts
	if order.UndoOf == "" {
		return nil, nil
	}
	byHost, all, err := s.installations(p)
	changes := all.Of(order.UndoOf).Packages()
	hosts := map[string][]string{} // by run
	for id, h := range byHost {
		for _, in := range h {
			if in.Patch != "" && in.Run > order.UndoOf && !slices.Contains(order.Only, id) && in.Shares(changes) {
				hosts[in.Run] = local.AppendMissing(hosts[in.Run], p.Members[id].Name)
			}
		}
	}
	for _, run := range slices.Sorted(maps.Keys(hosts)) {
		found = append(found, model.Finding{Name: patch.FindingPackages, Severity: model.Advice,
			What:   "a later patch has installed some of these updates on " + natural.List(natural.Sorted(hosts[run]), patch.Few),
			Remedy: "`" + undoCommand(run) + "` takes that back"})
	}
	return found, err
}
