package agent

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/journal"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// awaitOtherLeader waits until exactly one other instance leads a service, and returns its member's ID.
func (t *Task) awaitOtherLeader(ctx context.Context, service string, limit time.Duration) (leader string, err error) {
	err = t.Await(ctx, limit, "another instance to lead", func() (bool, error) {
		now := t.Monitor.SurveyEach(ctx, t.ClusterOf(service))
		if len(now.Leaders) != 1 || now.Leaders[0] == t.Self.ID {
			return false, step.Failure("no other instance has become the only leader")
		}
		leader = now.Leaders[0]
		return false, nil
	})
	if step.IsFailure(err) {
		err = fmt.Errorf("hand-over: %w after %s", err, timetext.Span(limit))
	}
	return leader, err
}

// handOverFronted hands over the services whose clients come through this one, as through pgbouncer.
func (o *Outage) handOverFronted(ctx context.Context, s host.Service) error {
	stays := func(service string) bool {
		return o.Members[o.Self.ID].Instance(service) == nil || o.cutOffElsewhere(service)
	}
	return o.handOverAll(ctx, Scope{Services: lists.Without(s.Fronts, stays)})
}

func (o *Outage) handOverAll(ctx context.Context, out Scope) error {
	for _, service := range out.Services {
		if err := o.HandOverService(ctx, service); err != nil {
			return o.about(service, err)
		}
	}
	if !out.Member {
		return nil
	}
	return o.Await(ctx, time.Minute, "another member to lead the cluster", func() (bool, error) { return false, o.handOverCluster(ctx) })
}

// HostsOf counts the hosts in this host's cluster of a service.
func (t *Task) HostsOf(service string) int { return len(t.ClusterOf(service)) }

// HandOverService moves a service's leadership to another instance. It first checks that this one still leads, so that it
// never causes a second failover.
func (o *Outage) HandOverService(ctx context.Context, service string) error {
	if err := o.brokenPath(ctx); err != nil {
		return err
	}
	s, err := o.manifestOf(ctx, service)
	if err != nil || o.HostsOf(service) < 2 || !local.Defines(s, manifest.HandOver) {
		return err
	}
	own, err := o.Monitor.Probe(ctx, service)
	if err != nil {
		return err
	}
	if !own.Leader {
		return o.comparePath(ctx, s) // a crash may have followed the hand-over
	}
	tested, failing := o.peerTests(ctx, service)
	if err := o.recordPath(ctx, service, tested); err != nil {
		return err
	}
	avoid, err := o.deafPeers(ctx, service, own.Healthy, failing)
	if err != nil {
		return err
	}
	began := time.Now()
	err = o.at("hand-over", func() error { return step.FinalIfRefused(o.runHandOver(ctx, service, s.Image, avoid)) })
	var leader string
	if err == nil {
		leader, err = o.awaitOtherLeader(ctx, service, s.Timeout)
	}
	if step.IsFailure(err) {
		*o.path() = journal.Path{}
	}
	switch {
	case step.IsFailure(err) && !own.Healthy:
		return o.excuse(ctx, service, err)
	case err == nil:
		o.noteHandOver(ctx, service, o.Members[leader].Name, began)
		return o.comparePath(ctx, s)
	}
	return err
}

// handOverCluster transfers the Raft leadership to another voter, if this member leads. It prefers voters
// that have had their turn, so that the leadership moves only once.
func (t *Task) handOverCluster(ctx context.Context) (err error) {
	for _, id := range slices.Concat(t.Successors()) {
		if !slices.Contains(t.Node.Cluster.Voters(), id) || !t.Node.Cluster.Leading() {
			continue
		}
		began := time.Now()
		short, cancel := context.WithTimeout(ctx, 2*peer.Limit)
		if _, err = peer.Ask(short, t.Config.Cluster, id); err == nil {
			err = t.Node.Cluster.HandOver(short, id)
		}
		if cancel(); err == nil {
			t.noteHandOver(ctx, "theseusd", t.Members[id].Name, began)
			return nil
		}
	}
	if err != nil && t.Node.Cluster.Leading() {
		return step.Failure("theseusd could not hand over its leadership: " + ledger.Brief(ledger.ByName(err, t.Members)))
	}
	return nil
}

// noteHandOver adds a line to the transcript of a turn.
func (t *Task) noteHandOver(ctx context.Context, service, leader string, began time.Time) {
	took := timetext.Span(time.Since(began).Round(time.Millisecond))
	note := fmt.Sprintf("%s: %s: %s%s in %s", t.Self.Name, service, rollout.HandedOver, leader, took)
	if t.Log.Info("transferred the leadership of a service", "service", service, "to", leader); !t.HasTurn(t.Upgrade) {
		return
	}
	event := fsm.UpgradeEvent{ID: t.Upgrade.ID, Member: t.Self.ID, Note: note}
	if service == t.Upgrade.Pass {
		event.Note = fmt.Sprintf("%s: %s%s in %s", t.Self.Name, rollout.HandedOver, leader, took)
	}
	if service == cmp.Or(t.Upgrade.Pass, "theseusd") { // an event's Leader is that of the run's own subject
		event.Leader, event.Took = leader, took
	}
	if err := ledger.IgnoreConflict(t.Propose(ctx, fsm.OpUpgradeEvent, event)); err != nil {
		t.Log.Warn("could not add the hand-over to the transcript", "error", err)
	}
}

// ClusterOf returns the instances that share this host's cluster of a service, including its own, by member ID.
func (t *Task) ClusterOf(service string) map[string]model.Instance {
	return PeersOf(t.Members, t.Self.ID, service)
}
