package main

import (
	"context"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

// clusterMonitor monitors the cluster from this member.
type clusterMonitor struct {
	self      string // its id
	node      *cluster.Node
	heartbeat *binary.Heartbeat
	stalled   func() bool // reports whether the main loop is stuck
	log       *slog.Logger
}

// run monitors the cluster until ctx is done.
func (l *clusterMonitor) run(ctx context.Context) error {
	for {
		changed, next := l.node.Leadership(), lookEvery
		led, elsewhere := l.node.Contact(ctx)
		switch {
		case led:
			l.heartbeat.See(binary.Led)
			next = ledLookEvery
		case elsewhere:
			l.heartbeat.See(binary.Apart)
		default:
			l.heartbeat.See(binary.Alone)
		}
		if leader, _ := l.node.Leader(); leader == l.self && l.stalled() && len(l.node.Voters()) > 1 {
			l.transferLeadership(ctx)
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-changed:
		case <-time.After(next):
		}
	}
}

// transferLeadership transfers leadership away from a member that cannot act as leader.
func (l *clusterMonitor) transferLeadership(ctx context.Context) {
	l.log.Error("the main loop is stuck; transferring leadership")
	ctx, cancel := context.WithTimeout(ctx, stopTransfer)
	defer cancel()
	if err := l.node.HandOver(ctx, ""); err != nil {
		l.log.Warn("could not transfer leadership", "error", err)
	}
}

const (
	lookEvery    = time.Second
	ledLookEvery = 5 * time.Second // slower while there is a leader, because losing it wakes the monitor anyway
)
