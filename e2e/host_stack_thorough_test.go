//go:build thorough

package e2e

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

var stackUnits = []string{"etcd", "nginx", "redis-sentinel", "redis-server"}

// watchUnit makes a unit report its stops and starts as events. $LEADS succeeds on the leader.
const watchUnit = `
printf '#!/bin/sh\nPATH=$PATH:/usr/local/bin\nif %s; then event "stop-as-leader %s"; fi\nevent "stop %s"\n' "$LEADS" $UNIT $UNIT > /usr/local/bin/stopping-$UNIT
chmod +x /usr/local/bin/stopping-$UNIT; mkdir -p /etc/systemd/system/$UNIT.service.d
{
	printf '[Service]\nExecStartPost=+/usr/local/bin/event "ready %s"\nExecStop=\nExecStop=+/usr/local/bin/stopping-%s\n' $UNIT $UNIT
	systemctl cat $UNIT | grep ^ExecStop= || true
} > events.conf
mv events.conf /etc/systemd/system/$UNIT.service.d; systemctl daemon-reload`

// Theseus leads on n1, Redis on n2 and etcd on n3, so every host needs a hand-over before its turn.
func TestPatch_EtcdRedisAndNginx(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	// The timeouts are long so that a busy machine does not move a leader.
	stack := must[*lab.Stack](t)(l.InstallStack(ctx, must[string](t)(builder.HostRoot(ctx)), lab.StackOptions{Election: 5 * time.Second, DownAfter: 5 * time.Minute}))
	t.Logf("Debian offers %s to %s", stack.Oldest, stack.Newest)
	l.on(l.Hosts[2], "etcdctl --endpoints n1:2379,n2:2379,n3:2379 --command-timeout 1m move-leader $(etcdctl member list | grep ' n3,' | cut -d , -f 1)")
	for _, unit := range stackUnits {
		leads, found := lab.StackLeads[unit]
		if !found {
			leads = "false"
		}
		check(t, l.Each(ctx, fmt.Sprintf("UNIT=%s LEADS=%q%s", unit, leads, watchUnit)))
	}
	for _, out := range l.onEach("theseus service register --yes; theseus host enable --undo=false") {
		t.Log(out)
		wantWords(t, out, "registered etcd ", "registered redis ", "registered redis-sentinel ", "registered nginx ")
	}
	l.awaitHosts(func(all []model.Host) bool {
		return slices.Contains(all[1].Leads, "redis") && slices.Contains(all[2].Leads, "etcd")
	})
	for _, name := range []string{"etcd", "nginx", "redis", "redis-sentinel"} {
		l.awaitHealthy(name)
	}
	l.theseus(0, "host list")

	etcd, redis := startTraffic(t, lab.EtcdWriter(l.Dial, l.Addresses("8080"))), startTraffic(t, lab.RedisWriter(l.Dial, l.Addresses("26379")))
	boots := l.boots()
	l.theseus(0, patchNow)
	s := l.awaitEnd()
	endTraffic(t, etcd)
	endTraffic(t, redis)

	endsAs(t, s, model.OutcomeCompleted, "patched, rebooted")
	check(t, stack.CheckPatched(ctx))
	check(t, l.Each(ctx, lab.StackHealthy))
	l.wantReboots(boots, l.Hosts...)
	if lost := must[[]string](t)(stack.Lost(ctx, etcd, redis)); len(lost) > 0 {
		t.Errorf("these acknowledged writes were lost: %q", lost)
	}
	wantStackTurns(t, l.events())
	wantWords(t, strings.Join(s.Transcript, "\n"), "n2: redis: handed leadership to", "n3: etcd: handed leadership to", "theseusd: handed leadership to")
	// The set-up and Redis itself have edited configuration files, and the lab has removed units from the boot.
	for i, out := range l.onEach(`dpkg --audit; dpkg --verify | grep -vE '^[^ ]* +c /|\.wants' || true; grep -sE ' /(usr|lib)/.*\(deleted\)$' /proc/[0-9]*/maps || true`) {
		if out != "" {
			t.Errorf("%s is not clean:\n%s", l.Hosts[i].Name, out)
		}
	}
}

// wantStackTurns checks that each unit stopped on each host, never as the leader, and only while all units of the
// other hosts ran. A unit may stop twice, because Debian's maintainer scripts start it before the reboot.
func wantStackTurns(t *testing.T, events lab.Events) {
	t.Helper()
	down, stops := map[[2]string]bool{}, map[[2]string]int{}
	for _, e := range events {
		kind, unit, _ := strings.Cut(e.Name, " ")
		instance := [2]string{e.Host, unit}
		switch kind {
		case "stop-as-leader":
			t.Errorf("%s stopped on %s as the leader", unit, e.Host)
		case "ready":
			delete(down, instance)
		case "stop":
			for other := range down {
				if other[0] != e.Host {
					t.Errorf("%s stopped while %s was down", instance, other)
				}
			}
			down[instance] = true
			stops[instance]++
		}
	}
	if len(stops) != 3*len(stackUnits) || len(down) > 0 {
		t.Errorf("these instances stopped: %v, and these did not return: %v", stops, down)
	}
}
