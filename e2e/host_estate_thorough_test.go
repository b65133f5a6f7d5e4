//go:build thorough

package e2e

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// environment is three hosts with one cluster each of etcd and Redis, under writers.
type environment struct {
	*lab.Stack
	name        string
	hosts       []string
	etcd, redis *lab.Traffic
}

var databaseUnits = []string{"etcd", "redis-sentinel", "redis-server"}

func newEnvironment(t *testing.T, l hostLab, name string, hosts ...string) *environment {
	ctx := testContext(t)
	patient := lab.StackOptions{Election: 5 * time.Second, DownAfter: 5 * time.Minute} // a busy machine must not move a leader
	stack := must[*lab.Stack](t)(l.Part(hosts...).InstallStack(ctx, must[string](t)(builder.HostRoot(ctx)), patient))
	for _, unit := range append(databaseUnits, "theseusd") {
		check(t, stack.Each(ctx, fmt.Sprintf("UNIT=%s LEADS=%q%s", unit, cmp.Or(lab.StackLeads[unit], "false"), watchUnit)))
	}
	// nginx cannot name its cluster without a line in its env file.
	check(t, stack.Each(ctx, "systemctl mask --now nginx; theseus service register --yes; theseus host enable --undo=false"))
	l.theseus(0, "host label "+strings.Join(hosts, " ")+" env="+name)
	return &environment{Stack: stack, name: name, hosts: hosts}
}

func (e *environment) startWriters(t *testing.T) {
	e.etcd = startTraffic(t, lab.EtcdWriter(e.Dial, e.Addresses("2379")))
	e.redis = startTraffic(t, lab.RedisWriter(e.Dial, e.Addresses("26379")))
}

// wantUnharmed stops the writers, and checks that no write is lost and that the hosts went out one at a time.
func (e *environment) wantUnharmed(t *testing.T, events lab.Events) {
	t.Helper()
	endTraffic(t, e.etcd)
	endTraffic(t, e.redis)
	if lost := must[[]string](t)(e.Lost(testContext(t), e.etcd, e.redis)); len(lost) > 0 {
		t.Errorf("%s has lost these acknowledged writes: %q", e.name, lost)
	}
	if most, left := events.Outages(e.hosts, databaseUnits...); len(most) != 1 || len(left) > 0 {
		t.Errorf("in %s, %q were out at once, and %q still are", e.name, most, left)
	}
}

// Both environments use the default names. Each has a voter of Theseus.
func TestPatch_ClustersSideBySide(t *testing.T) {
	t.Parallel()
	l, ctx := bootHosts(t, v100, 6), testContext(t)
	l.Firmware = 10 * time.Second
	staging := newEnvironment(t, l, "staging", "n1", "n2", "n4")
	production := newEnvironment(t, l, "production", "n3", "n5", "n6")
	for _, service := range []string{"etcd", "redis", "redis-sentinel"} {
		check(t, l.api.AwaitClusters(ctx, service, 6))
	}
	l.theseus(0, "service list")
	l.theseus(0, "host patch --parallel 6 --dry-run")
	staging.startWriters(t)
	production.startWriters(t)

	boots := l.boots()
	l.theseus(0, patchNow+" --parallel 6")
	l.wantReboots(boots, l.Hosts...)
	check(t, staging.CheckPatched(ctx))
	check(t, production.CheckPatched(ctx))
	events := l.events()
	staging.wantUnharmed(t, events)
	if most, _ := events.Outages([]string{"n1", "n2", "n3"}, "theseusd"); len(most) != 1 {
		t.Errorf("of the voters, %q were down at once", most)
	}
	if most, _ := events.Outages(slices.Concat(staging.hosts, production.hosts), databaseUnits...); len(most) != 2 {
		t.Errorf("at most %q were out at once, want a host of each environment", most)
	}
	if led := slices.Concat(events.Hosts("stop-as-leader etcd"), events.Hosts("stop-as-leader redis-server")); len(led) > 0 {
		t.Errorf("a leader was stopped on %q", led)
	}

	// Staging loses a host, and the quorums of its services.
	l.on(l.host("n2"), "systemctl stop "+strings.Join(databaseUnits, " "))
	check(t, l.host("n4").PowerOff(ctx))
	check(t, production.Downgrade(ctx))
	boots = l.boots()
	l.theseus(6, patchNow)
	l.theseus(0, patchNow+" --on env=production")
	l.wantReboots(boots, production.Hosts...)
	check(t, production.CheckPatched(ctx))
	production.wantUnharmed(t, l.events())
}
