package control

import (
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// selectHosts resolves the selectors in o.
func selectHosts(p ledger.Picture, up *model.Upgrade, o model.Options) (model.Options, []model.Finding) {
	o = withEarlierHosts(o, up)
	var found []model.Finding
	resolve := func(name string, ids []string) []string {
		if o.More[name] == "" || ids != nil {
			return ids
		}
		ids, err := label.Select(o.More[name], p.Members, p.Labels)
		if err != nil {
			found = append(found, preflight.Hard(preflight.Options, "run option "+name+": "+err.Error(), ""))
		}
		return ids
	}
	o.On = resolve(model.OptionOn, o.On)
	o.First = resolve(model.OptionFirst, o.First)
	if len(found) > 0 {
		return o, found
	}
	rows := RowsFor(p, up, o)
	o.First = lists.Without(o.First, func(id string) bool { return !hasRow(rows, id) })
	if name, why := uselessHostOption(p, up, o, rows); why != "" {
		return o, []model.Finding{preflight.Hard(preflight.Options, "run option "+name+": "+why, "")}
	}
	return o, nil
}

func hasRow(rows []model.Progress, id string) bool {
	return slices.ContainsFunc(rows, func(row model.Progress) bool { return row.ID == id })
}

// withEarlierHosts adds the host options of a run's earlier start that o lacks. Otherwise a run that has failed on
// staging would be repeated on every host.
func withEarlierHosts(o model.Options, up *model.Upgrade) model.Options {
	for _, name := range option.Selection() {
		earlier := up.Options.More[name]
		if up.Runs == 0 || earlier == "" || o.More[name] != "" {
			continue
		}
		o = with(o, name, earlier)
		switch name {
		case model.OptionOn:
			o.On = up.Options.On
		case model.OptionFirst:
			o.First = up.Options.First
		}
	}
	return o
}

func with(o model.Options, name, value string) model.Options {
	more := map[string]string{}
	maps.Copy(more, o.More)
	more[name] = value
	o.More = more
	return o
}

// uselessHostOption returns the first host option that cannot have its effect, with the cause and the remedy.
func uselessHostOption(p ledger.Picture, up *model.Upgrade, o model.Options, rows []model.Progress) (name, why string) {
	k := kind.Of(up)
	for _, name := range option.Selection() {
		if why, remedy := startRefusal(p, up, o, name); why != "" {
			return name, why + ": " + remedy
		}
	}
	apart, first := o.More[model.OptionApart], o.More[model.OptionFirst]
	dropped := func(row model.Progress) bool { return row.Attempt > 0 && !o.Selects(row.ID) }
	switch {
	case o.On != nil && len(rows) == 0:
		return model.OptionOn, "none of its hosts takes part in " + k.Name(up.Archive) + ": select others"
	case k.HasPackage && slices.ContainsFunc(up.Members, dropped):
		return model.OptionOn, "it leaves out a host that has had a turn in this upgrade: include that host, or unstage the package first"
	case apart != "" && !slices.ContainsFunc(rows, func(row model.Progress) bool { return p.Labels[row.ID][apart] != "" }):
		return model.OptionApart, "no host of this run has the label " + apart + ": set it with `theseus host label`"
	case first == "" && o.More[model.OptionBake] != "":
		return model.OptionBake, "name the hosts that bake with --first"
	case first == "" && o.RequiresApproval():
		return model.OptionRequireApproval, "name the hosts that need no approval with --first"
	case first != "" && len(o.First) == 0:
		return model.OptionFirst, "none of its hosts takes part in this run: --on must include them, and --exclude must not"
	case first != "" && len(o.First) == len(rows):
		return model.OptionFirst, "it matches every host of this run, so none would follow: select fewer"
	}
	return "", ""
}

// checkClusters returns findings for instances that have changed their cluster, and for an upgrade that would cross
// clusters with steps that are meant for one. Waves too are for one whole cluster; otherwise hosts go one at a time.
func checkClusters(p ledger.Picture, run *model.Upgrade, o model.Options) (model.Options, []model.Finding) {
	if kind.Of(run).MovesCluster {
		return o, nil
	}
	up := *run
	up.Members = RowsFor(p, run, o)
	found := append(movedInstances(p, o, up.Members), checkPeers(p, run, o, up.Members)...)
	for _, b := range up.Archive.Services {
		clusters, whole := 0, true
		for _, g := range lease.Clusters(p.Members) {
			if g.Has(b.Name) && slices.ContainsFunc(g.Hosts, o.Selects) {
				clusters++
				whole = whole && !slices.ContainsFunc(g.Hosts, func(id string) bool { return !o.Selects(id) })
			}
		}
		if clusters <= 1 && whole {
			continue
		}
		if b.MaxUnavailable != "" {
			o = with(o, model.OptionMaxUnavailable, "1")
		}
		const remedy = "select one whole cluster with --on; `theseus service list` shows the clusters"
		switch {
		case !kind.Of(&up).HasPackage:
		case service.RollbackRule(&up, b.Name) != model.RollbackAlways || service.Finalizes(&up, b.Name):
			found = append(found, preflight.Hard(preflight.Options, "the upgrade of "+b.Name+" has a point of no return, which is for one cluster", remedy))
		case clusters > 1 && service.HasCommand(&up, b.Name, manifest.Backup) && o.Backup != model.BackupNone:
			found = append(found, preflight.Hard(preflight.Options, "only one cluster of "+b.Name+" would get a backup", remedy))
		}
	}
	return o, found
}

func movedInstances(p ledger.Picture, o model.Options, rows []model.Progress) (found []model.Finding) {
	for _, row := range rows {
		for _, in := range p.Members[row.ID].Services {
			if in.FormerCluster == "" || row.Service != "" && row.Service != in.Service {
				continue
			}
			found = append(found, model.Finding{Name: model.IgnoreCluster, Severity: model.Soft, Member: p.Members[row.ID].Name,
				Ignored: slices.Contains(o.Ignore, model.IgnoreCluster),
				What:    fmt.Sprintf("%s was in the cluster %q, and now answers %q", in.Service, in.FormerCluster, in.Cluster),
				Remedy:  "check with `theseus service list` that hosts which back each other up are in one cluster"})
		}
	}
	return found
}
