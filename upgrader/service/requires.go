package service

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file compares the requirements of a package of services with its hosts, its backups and its companions.

// unmet returns a finding for each requirement of a run's package that is not met. up has the rows for o.
func (a *Agent) unmet(ctx context.Context, members map[string]model.Member, up *model.Upgrade,
	o model.Options) []model.Finding {
	rules := up.Archive.Rules
	if rules == nil {
		return nil
	}
	var recorded map[string]any
	var history []model.Upgrade
	err := a.Records.View(func(v *fsm.View) (err error) {
		if history, err = v.History(); err != nil {
			return err
		}
		profile, err := v.Profile(model.CompanionsProfile)
		if errors.Is(err, fsm.ErrNotFound) {
			return nil
		}
		recorded = profile.Params
		return err
	})
	if err != nil {
		what := "the package's requirements cannot be checked: " + err.Error()
		return []model.Finding{preflight.Hard(preflight.Prerequisites, what, "try another member")}
	}
	found := companionFindings(rules.Companions, members, o, recorded)
	for _, b := range up.Archive.Services {
		q := needsQuestion{Service: b.Name, Memory: rules.Memory, Disk: rules.Disk}
		makesBackup := service.HasCommand(up, b.Name, manifest.Backup) && o.Backup != model.BackupNone
		asksBackup := rules.Backup > 0 && !makesBackup
		if asksBackup {
			q.Backups = succeededBackups(append(history, *up), b.Name)
		}
		hosts := hostsOf(up, b.Name, members)
		more, last := a.askHosts(ctx, hosts, q, o.Await > 0)
		found = append(found, more...)
		if asksBackup && len(hosts) > 0 {
			found = append(found, backupFindings(b.Name, rules.Backup, last, time.Now())...)
		}
	}
	return found
}

// hostsOf returns the members that take part in the pass of a service.
func hostsOf(up *model.Upgrade, service string, members map[string]model.Member) map[string]model.Member {
	hosts := map[string]model.Member{}
	for _, row := range up.Members {
		if row.Service == service && rollout.Included(row) {
			hosts[row.ID] = members[row.ID]
		}
	}
	return hosts
}

// askHosts returns the hosts' findings, and the time of the newest backup on any of them. With mayBeDown, a silent
// host is only advice, because the run waits for it.
func (a *Agent) askHosts(ctx context.Context, hosts map[string]model.Member, q needsQuestion,
	mayBeDown bool) (found []model.Finding, lastBackup time.Time) {
	var mu sync.Mutex // guards the results
	peer.Everyone(ctx, hosts, func(ctx context.Context, m model.Member) []string {
		var answer needsAnswer
		if err := a.Cluster.Call(ctx, m.ID, pathNeeds, q, &answer); err != nil {
			f := preflight.Hard(preflight.Unreachable, "the package's requirements cannot be checked there: "+err.Error(),
				"start it, or leave it out with --exclude "+m.Name)
			if mayBeDown {
				f.Severity, f.Remedy = model.Advice, "check its memory and disk by hand"
			}
			answer.Findings = []model.Finding{f}
		}
		mu.Lock()
		defer mu.Unlock()
		for _, f := range answer.Findings {
			f.Member = m.Name
			found = append(found, f)
		}
		if answer.LastBackup.After(lastBackup) {
			lastBackup = answer.LastBackup
		}
		return nil
	})
	slices.SortStableFunc(found, func(a, b model.Finding) int { return natural.Compare(a.Member, b.Member) })
	return found, lastBackup
}

// succeededBackups returns the directories of the backups of a service that runs have recorded.
func succeededBackups(runs []model.Upgrade, service string) (dirs []string) {
	for _, run := range runs {
		for _, made := range run.ServiceBackups {
			if made.Service == service {
				dirs = append(dirs, made.Path)
			}
		}
	}
	return dirs
}

func backupFindings(service string, maxAge time.Duration, last, now time.Time) []model.Finding {
	found := preflight.BackupDue(maxAge, last, !last.IsZero(), now)
	for i := range found {
		found[i].What = service + ": " + found[i].What
		found[i].Remedy = "let the run make one with the manifest's backup command, or put one into " +
			records.BackupsDir + "/" + service + " on one of its hosts"
	}
	return found
}

// companionFindings checks the versions of companions. A companion that is no adopted or registered service has its
// version in recorded.
func companionFindings(ranges map[string]string, members map[string]model.Member, o model.Options,
	recorded map[string]any) (found []model.Finding) {
	for _, name := range slices.Sorted(maps.Keys(ranges)) {
		if ranges[name] == "" {
			continue
		}
		hosts := companionHosts(name, members, o)
		if len(hosts) == 0 {
			if text, _ := recorded[name].(string); !manifest.InRange(ranges[name], text) {
				found = append(found, preflight.Companions(map[string]string{name: ranges[name]}, recorded)...)
			}
		}
		for _, m := range hosts {
			version := m.Instance(name).Version
			f := model.Finding{Name: preflight.Companion, Severity: model.Soft, Member: m.Name,
				Measured: version, Limit: ranges[name]}
			switch {
			case version == "":
				f.What = name + " reports no version"
				f.Remedy = "give its manifest a running-version, and check it with `theseus service test " + name + "`"
			case !manifest.InRange(ranges[name], version):
				f.What = name + " runs in a version that the package does not work with"
				f.Remedy = "upgrade " + name + " first, or stage a package that fits it"
			default:
				continue
			}
			found = append(found, f)
		}
	}
	return found
}

// companionHosts returns the hosts of a companion, by name. If the run's selection has any, only those count, so that
// staging is not held up by the companions of production.
func companionHosts(service string, members map[string]model.Member, o model.Options) []model.Member {
	var all, selected []model.Member
	for id, m := range members {
		if m.Instance(service) == nil {
			continue
		}
		all = append(all, m)
		if o.Selects(id) {
			selected = append(selected, m)
		}
	}
	if len(selected) == 0 {
		selected = all
	}
	slices.SortFunc(selected, func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) })
	return selected
}
