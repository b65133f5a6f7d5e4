package drive

import (
	"context"
	"encoding/json"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// rebootingPeer is a cluster that records the waits of one run.
type rebootingPeer struct {
	fakePeers
	up   *model.Upgrade
	ping error
}

func (c *rebootingPeer) Ping(context.Context, string) error { return c.ping }

func (c *rebootingPeer) Propose(_ context.Context, command fsm.Command) (fsm.Answer, error) {
	var body fsm.UpgradeWait
	err := json.Unmarshal(command.Body, &body)
	c.up.Wait = body.Wait
	return fsm.Answer{}, err
}

func TestPing_ReportsHostNotBackFromReboot(t *testing.T) {
	up := sample.Turn(sample.Rollout(), "n2", model.StepLeaving)
	up.Archive = model.Archive{Hosts: &model.HostRun{Reboot: model.RebootAlways}}
	c, now := &rebootingPeer{up: up, ping: errors.New("no route to host")}, time.Now()
	d := newDriver(c)
	d.Now = func() time.Time { return now }
	reasonAfter := func(minutes time.Duration) string {
		now = now.Add(minutes * time.Minute)
		if _, err := d.pingAwaited(t.Context(), ledger.Picture{Cluster: model.Cluster{Level: fsm.Level}, Members: sample.Members(), Runs: []*model.Upgrade{up}}, up); err != nil {
			t.Fatal(err)
		}
		return up.Wait.Why
	}
	if why := reasonAfter(0) + reasonAfter(14); why != "" {
		t.Errorf("during the reboot: %q", why)
	}
	if why := reasonAfter(1); !strings.Contains(why, "n2 has not returned within 15m, and keeps its turn") || !up.Wait.Unanswered {
		t.Errorf("after 15 minutes: %+v", up.Wait)
	}
	if c.ping = nil; reasonAfter(1) != "" {
		t.Errorf("after its return: %+v", up.Wait)
	}
}
