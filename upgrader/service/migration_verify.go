package service

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file asks the checks of the migrations for a verification.

// pathUnmigrated asks a member for the migrations that the data of its instance lacks.
const pathUnmigrated = "/service/unmigrated"

// answerUnmigrated asks the checks of the current tree, apart from those that an open upgrade has yet to run.
func (k *Keeper) answerUnmigrated(ctx context.Context, service string) (found []model.Finding, err error) {
	s, err := k.executor.Service(ctx, service)
	if err != nil {
		return nil, err
	}
	p, err := k.executor.Look()
	if err != nil {
		return nil, err
	}
	ask := answerData(k.executor.Config, k.host)
	for _, name := range s.Migrations {
		if awaitsItsTime(p, service, name) {
			continue
		}
		order := host.OutageOrder{Step: host.StepCheck, Migration: name}
		r, err := ask(ctx, dataQuestion{Package: service, Service: service, Image: s.Image, Order: order})
		switch {
		case err != nil:
			return nil, err
		case r.Failure != "":
			found = append(found, model.Finding{Remedy: "correct the command or the env file",
				What: fmt.Sprintf("it is unknown whether the data of %s lacks the migration %s: %s", service, name, r.Failure)})
		case r.Pending && !r.NoCheck:
			found = append(found, model.Finding{
				What:   fmt.Sprintf("the check of the migration %s finds work on the data of %s", name, service),
				Remedy: "run it with `theseus jobs run " + name + "`; if only some hosts say so, first " + separateRemedy})
		}
	}
	return found, nil
}

// awaitsItsTime reports whether an upgrade on record runs a migration later by itself.
func awaitsItsTime(p ledger.Picture, service, name string) bool {
	return slices.ContainsFunc(p.Runs, func(up *model.Upgrade) bool {
		m := up.Archive.Migration(name)
		forward := up.Status() == "working" || up.Status() == "finished"
		if m == nil || m.Service != service || !forward {
			return false
		}
		return slices.Contains(rollout.Unfinished(up, model.Migrate, model.Contract), name)
	})
}

// Unmigrated has every host of a service ask the checks of its migrations, and returns their findings.
func (a *Agent) Unmigrated(ctx context.Context, members map[string]model.Member, service string) []model.Finding {
	p, err := a.Look()
	if err != nil {
		return []model.Finding{{Name: model.FindingMigrations, What: "read the migrations of " + service + ": " + err.Error()}}
	}
	if open := p.ServiceData.Barring(model.ServiceJob{Package: service, Service: service}); open != nil {
		return []model.Finding{{Name: model.FindingMigrations,
			What:   fmt.Sprintf("the migration %s of %s runs on %s, so its data was not checked", open.Name, service, open.Host),
			Remedy: "wait for its end with `theseus jobs log " + open.Job + " --follow`"}}
	}
	ids := slices.Sorted(maps.Keys(members))
	each := make([][]model.Finding, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		in := members[id].Instance(service)
		if in == nil || !in.Packaged {
			continue
		}
		asking.Go(func() {
			if err := a.monitor.CallHost(ctx, id, 2*in.Timeout, pathUnmigrated, service, &each[i]); err != nil {
				what := fmt.Sprintf("the checks of the migrations of %s could not be asked: %v", service, peer.Silence(err))
				each[i] = []model.Finding{{What: what}}
			}
			for k := range each[i] {
				each[i][k].Name, each[i][k].Member = model.FindingMigrations, members[id].Name
			}
		})
	}
	asking.Wait()
	return slices.Concat(each...)
}
