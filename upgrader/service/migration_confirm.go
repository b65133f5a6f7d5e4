package service

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// An exit code shows only what one host has seen. So an attempt counts once the checks of all hosts confirm it.

// confirm records the success of a job's last attempt, or returns the reason against it. It waits for a host that
// gives no answer.
func (w *jobWatch) confirm(ctx context.Context, j model.Job) error {
	p, err := w.Look()
	if err != nil {
		return err
	}
	if w.ended.IsZero() {
		w.ended = time.Now()
	}
	s := j.OfService()
	target := s.Clusters[0]
	var timeout time.Duration
	for _, id := range target.Hosts {
		if in := p.Members[id].Instance(s.Service); in != nil {
			timeout = max(timeout, in.Timeout)
		}
	}
	up := p.ByID(j.Migration.Upgrade)
	if up != nil {
		timeout = up.Archive.Build(s.Service).Timeout
	}
	q := newCheck(up, *s, j.Action, timeout, confirmingHosts(p, j))
	q.announce = func(why string) {
		note := fsm.UpgradeRef{ID: j.Migration.Upgrade, Note: j.Action + ": " + why}
		if err := w.Propose(ctx, fsm.OpUpgradeNote, note); ledger.IgnoreConflict(err) != nil {
			w.Log.Warn("could not record why a migration waits", "reason", why, "error", err)
		}
	}
	hosts := asker{w.Config, w.monitor, p.Members}
	if j.Migration.Undo {
		err = confirmUndo(ctx, hosts, up, q, target.Cluster)
	} else {
		err = confirmRun(ctx, hosts, q)
	}
	_, final := errors.AsType[finalError](err)
	switch {
	case final, ctx.Err() != nil:
		return err
	case err != nil && time.Since(w.ended) < max(q.wait, patiencePolls*w.Poll):
		return sleep.OrErr(ctx, w.Poll)
	case err != nil:
		return finalError{"its result is not confirmed: " + err.Error()}
	}
	w.ended, w.able = time.Time{}, time.Now()
	note := "no check contradicts the result for " + service.DataPlace(s.Service, target.Cluster)
	c := fsm.AttemptConfirm{Job: j.ID, Epoch: j.Epoch, Cluster: target.Cluster, Note: note}
	return ledger.IgnoreConflict(w.Propose(ctx, fsm.OpAttemptConfirm, c))
}

// confirmingHosts returns the IDs of the hosts that are asked about a job's next cluster. After the switch that
// includes those that an earlier run has upgraded.
func confirmingHosts(p ledger.Picture, j model.Job) []string {
	s := j.OfService()
	ids := slices.Clone(s.Clusters[0].Hosts)
	if j.Migration.Phase == model.Expand {
		return ids
	}
	for _, id := range slices.Sorted(maps.Keys(p.Members)) {
		in := p.Members[id].Instance(s.Service)
		upgraded := in != nil && in.Image == s.Image
		if upgraded && in.InCluster(s.Clusters[0].Cluster) && !slices.Contains(ids, id) {
			ids = append(ids, id)
		}
	}
	return ids
}

func confirmRun(ctx context.Context, hosts asker, q checkQuestion) error {
	v, err := hosts.agreeOn(ctx, q)
	if separate, is := errors.AsType[separateError](err); is {
		return finalError{separate.Error() + ": " + separateRemedy}
	}
	if err == nil && v == workToDo {
		return finalError{"its check finds work again on every host"}
	}
	return err
}

// confirmUndo requires, after the last undo of a cluster, that the checks find the work that they found before the
// outage. An undo that has restored nothing, or the wrong database, exits with 0 too.
func confirmUndo(ctx context.Context, hosts asker, up *model.Upgrade, q checkQuestion, cluster string) error {
	if up == nil || up.Outage == nil {
		return nil
	}
	another := func(c model.Conversion) bool { return c.Cluster == cluster && c.Name != q.Order.Migration }
	if slices.ContainsFunc(up.Outage.Begun, another) {
		return nil
	}
	for _, c := range up.Outage.Found {
		m := up.Archive.Migration(c.Name)
		if m == nil || c.Cluster != cluster {
			continue
		}
		b := up.Archive.Build(m.Service)
		job := model.ServiceJob{Package: q.Package, Service: b.Name, Image: b.Image}
		v, err := hosts.agreeOn(ctx, newCheck(up, job, m.Name, b.Timeout, returningHosts(up.Outage, m.Service, cluster)))
		if separate, is := errors.AsType[separateError](err); is {
			return finalError{fmt.Sprintf("the check of %s finds no work on %s, so the data there is not back in its old form",
				m.Name, separate.done)}
		}
		if err != nil {
			return err
		}
		if v == nothingToDo {
			return finalError{fmt.Sprintf("the check of %s finds no work after the undo, so the data is not back in its old form",
				m.Name)}
		}
	}
	return nil
}

// returningHosts returns the IDs of the hosts whose old version of a service will start on the data of a cluster.
func returningHosts(o *model.Outage, service, cluster string) (ids []string) {
	for _, in := range o.Instances {
		if in.Service == service && in.Cluster == cluster && in.Origin != "" {
			ids = append(ids, in.Member)
		}
	}
	return ids
}
