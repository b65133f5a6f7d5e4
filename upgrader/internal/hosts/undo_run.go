package hosts

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/estate/withheld"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/internal/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// undoAwait is how long an undo waits for a silent host, before it goes on with the others.
const undoAwait = 30 * time.Second

// undoOfRun completes the request of `theseus run undo`, whose order.UndoOf may name any run of a patch. The undo takes the
// hosts that the patch has reached, healthy or not, and reboots and restarts as the patch did.
func (s *Service) undoOfRun(p ledger.Picture, order model.HostRun, o model.Options) (model.HostRun, model.Options, error) {
	runs, err := s.runsOfPatch(p, order.UndoOf)
	if err != nil {
		return order, o, err
	}
	last := &runs[0]
	order.UndoOf = hostrun.PatchID(last)
	order.RestartOthers = order.RestartOthers || last.Archive.Hosts.RestartOthers
	if last.Archive.Hosts.Reboot == model.RebootNever {
		order.Reboot = model.RebootNever
	}
	order.Only = nil
	for _, up := range runs {
		if id := hostrun.AtWork(&up); id != "" {
			return order, o, model.Problemf(model.Conflict, "%s has its turn in that patch: run `%s`, and repeat this command after that turn; "+
				"if the host does not return, end its turn with `theseus host give-up %[1]s`", p.Members[id].Name, kind.Command(&up, "pause")).
				About(hostrun.OpenTurn, up.ID)
		}
		for _, row := range up.Members {
			if _, member := p.Members[row.ID]; member && len(hostrun.Installed(row)) > 0 {
				order.Only = local.AppendMissing(order.Only, row.ID)
			}
		}
	}
	if len(order.Only) == 0 {
		return order, o, s.refuseEmptyUndo(last)
	}
	o.Ignore = local.AppendMissing(slices.Clone(o.Ignore), model.IgnoreUnhealthy)
	o.Await = cmp.Or(o.Await, undoAwait)
	more := map[string]string{model.OptionParallel: "1"} // only a host's own groups hold it up
	maps.Copy(more, o.More)
	o.More = more
	return order, o, nil
}

// refuseEmptyUndo names the last patch that has installed something.
func (s *Service) refuseEmptyUndo(empty *model.Upgrade) error {
	runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	if err != nil {
		return err
	}
	remedy := "`theseus run list` shows the earlier runs"
	installed := func(row model.Progress) bool { return len(hostrun.Installed(row)) > 0 }
	for _, up := range runs {
		if hostrun.Updates(&up) && up.ID < empty.ID && slices.ContainsFunc(up.Members, installed) {
			remedy = "for the last patch before it that has installed one, run `" + undoCommand(up.ID) + "`"
			break
		}
	}
	return model.Problemf(model.Refused, "no host has kept an update from the run %s, so there is nothing to undo: %s",
		target.Short(empty.ID), remedy)
}

// runsOfPatch returns the run with an ID and the others of its patch, newest first.
func (s *Service) runsOfPatch(p ledger.Picture, id string) ([]model.Upgrade, error) {
	if p.Cluster.Level < fsm.IdentityLevel {
		return nil, model.Problemf(model.Refused, "the cluster is at protocol level %d, which cannot undo a run: "+
			"use `theseus host undo`, or complete an upgrade of every member to this release", p.Cluster.Level)
	}
	all, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	if err != nil {
		return nil, err
	}
	named, found := fsm.HistoryItem(all, id)
	if !found {
		return nil, report.RefuseUnknownRun(id)
	}
	if !hostrun.Updates(&named) {
		return nil, model.Problemf(model.Refused, "only a patch can be undone, and the run %s is %s: see `theseus run list`",
			target.Short(named.ID), kind.Of(&named).Name(named.Archive))
	}
	return slices.DeleteFunc(all, func(up model.Upgrade) bool {
		return !hostrun.Updates(&up) || hostrun.PatchID(&up) != hostrun.PatchID(&named)
	}), nil
}

// installedElsewhere returns advice for the undo of a run, if later patches such as a catch-up have brought its versions to other hosts.
func (s *Service) installedElsewhere(p ledger.Picture) (found []model.Finding, err error) {
	order := p.Upgrade.Archive.Hosts
	if order.UndoOf == "" {
		return nil, nil
	}
	runs, err := fsm.Read(s.Records, (*fsm.View).AllRuns)
	runs = slices.DeleteFunc(runs, func(up model.Upgrade) bool { return !hostrun.Updates(&up) })
	var versions []model.PackageVersion
	for _, up := range runs {
		if hostrun.PatchID(&up) == order.UndoOf {
			versions = append(versions, withheld.Of(hostrun.Changes(&up), nil)...)
		}
	}
	for _, up := range runs {
		var ids []string
		for _, row := range up.Members {
			_, isMember := p.Members[row.ID]
			if isMember && !slices.Contains(order.Only, row.ID) && len(withheld.Among(hostrun.Installed(row), versions, nil)) > 0 {
				ids = append(ids, row.ID)
			}
		}
		if len(ids) > 0 && up.ID > order.UndoOf { // an ID begins with its time
			found = append(found, model.Finding{Name: hostrun.FindingPackages, Severity: model.Advice,
				What:   "a later patch has installed some of these updates on " + rollout.Names(ids, p.Members),
				Remedy: "`" + undoCommand(up.ID) + "` takes that back"})
		}
	}
	return found, err
}
