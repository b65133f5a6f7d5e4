package agent

import (
	"context"
	"errors"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

// scripted is a host whose probes return a list of answers in order. The last answer repeats.
type scripted struct {
	host.Host
	answers []host.Probe
	unit    string
}

// unreachable is the probe result when the root helper does not answer.
var unreachable = host.Probe{Reason: "unreachable"}

func (h *scripted) Services(context.Context, ...string) ([]host.Service, error) {
	return []host.Service{{Name: "app", Version: "1.0", Image: "tree", Timeout: time.Minute, ProbeLimit: 10 * time.Second, Threshold: 3, Place: host.Place{Unit: h.unit}}}, nil
}

func (h *scripted) Probe(context.Context, string) (host.Probe, error) {
	p := h.answers[0]
	if len(h.answers) > 1 {
		h.answers = h.answers[1:]
	}
	if p == unreachable {
		return host.Probe{}, errors.New("no helper")
	}
	p.Image, p.Healthy = "tree", p.Reason == ""
	return p, nil
}

func scriptedMonitor(answers ...host.Probe) *Monitor {
	return &Monitor{Config: &local.Config{Node: &node.Node{Loop: nodetest.NoLoop{}}, Host: &scripted{answers: answers}, Poll: time.Second}, instances: map[string]*instance{}}
}

func verdict(t *testing.T, a *Monitor) string {
	r, err := a.Probe(t.Context(), "app")
	switch {
	case err != nil:
		t.Fatal(err)
	case r.Crashed:
		return "crashed"
	case r.Starting:
		return "starting"
	case r.Check("tree") != nil:
		return "bad"
	}
	return "good"
}

func TestProbe_Verdicts(t *testing.T) {
	up := func(process string, restarts int) host.Probe { return host.Probe{Process: process, Restarts: restarts} }
	down := func(process string) host.Probe { return host.Probe{Process: process, Reason: "refused"} }
	flaps := func(restarts int) host.Probe { return host.Probe{Companions: unit.Trouble{Restarts: restarts}} }
	first, mute := up("1", 0), host.Probe{Process: "1", NoVersion: "exit status 1"}
	for name, c := range map[string]struct {
		answers []host.Probe
		want    string // the verdicts, taken 25 s apart
	}{
		"failures below the threshold":     {[]host.Probe{first, down("1"), down("1"), first}, "good good good"},
		"failures at the threshold":        {[]host.Probe{first, down("1"), down("1"), down("1"), first}, "good bad good"},
		"running-version fails twice":      {[]host.Probe{mute, mute, first}, "good"},
		"running-version keeps failing":    {[]host.Probe{mute}, "bad"},
		"a death that no probe has seen":   {[]host.Probe{first, up("2", 1)}, "good crashed crashed good"},
		"deaths before the first health":   {[]host.Probe{down("1"), up("3", 2)}, "starting good"},
		"a slow start after a boot":        {[]host.Probe{down("1")}, "starting starting starting bad"},
		"a slow start on purpose":          {[]host.Probe{first, down("2")}, "good starting starting starting bad"},
		"a companion that keeps dying":     {[]host.Probe{flaps(5), flaps(6), flaps(7)}, "good good crashed"},
		"a companion that has failed":      {[]host.Probe{first, {Companions: unit.Trouble{Failed: "it has"}}}, "good crashed"},
		"a shutdown":                       {[]host.Probe{first, {Process: "1", Reason: "refused", Starting: true}}, "good starting"},
		"a helper that ends first":         {[]host.Probe{first, unreachable}, "good starting"},
		"restarts that nobody counts":      {[]host.Probe{first, up("2", 0), up("3", 0), up("4", 0)}, "good good good crashed"},
		"a death after an ordered restart": {[]host.Probe{up("1", 5), up("2", 0), up("3", 1)}, "good good crashed"},
	} {
		synctest.Test(t, func(t *testing.T) {
			a, got := scriptedMonitor(c.answers...), []string(nil)
			a.instance("app").onTrial = "tree"
			for range strings.Fields(c.want) {
				got = append(got, verdict(t, a))
				time.Sleep(25 * time.Second)
			}
			if strings.Join(got, " ") != c.want {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
		})
	}
}

func TestProbe_IgnoresCompanionOutsideUpgrade(t *testing.T) {
	if got := verdict(t, scriptedMonitor(host.Probe{Companions: unit.Trouble{Failed: "it has"}})); got != "good" {
		t.Errorf("outside of an upgrade the instance is %s", got)
	}
}

func TestProbe_SwitchResetsCrashCount(t *testing.T) {
	a := scriptedMonitor(host.Probe{Process: "1"}, host.Probe{Process: "2", Restarts: 1}, host.Probe{Process: "3"})
	verdict(t, a)
	before := verdict(t, a)
	a.Forget("app")
	if after := verdict(t, a); before != "crashed" || after != "good" {
		t.Errorf("%s before the switch, and %s after it", before, after)
	}
}

func TestSurvey_RevertCountsRestartedInstance(t *testing.T) {
	a := scriptedMonitor(host.Probe{Process: "1"}, host.Probe{Process: "2", Restarts: 1})
	a.Self.ID = "n1"
	verdict(t, a)
	members := map[string]model.Member{"n1": {Services: []model.Instance{{Service: "app"}}}}
	for _, reverts := range []bool{false, true} {
		if now := a.Survey(t.Context(), members, "app").ForRevert(reverts); now.Healthy["n1"] != reverts {
			t.Errorf("in a revert: %t; got %+v", reverts, now)
		}
	}
}

func TestInstances_StaleProbeIsUnhealthy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		a := scriptedMonitor(host.Probe{Leader: true})
		verdict(t, a)
		time.Sleep(14 * time.Second)
		if all, _ := a.Instances(); !all[0].Healthy {
			t.Errorf("while the next probe may still run: %+v", all)
		}
		time.Sleep(2 * time.Second)
		if all, _ := a.Instances(); all[0].Healthy || all[0].Leader || all[0].Reason != unknown {
			t.Errorf("after its limit: %+v", all)
		}
	})
}

func TestProbe_UnitChangeResetsStartCount(t *testing.T) {
	a := scriptedMonitor(host.Probe{Process: "1"}, host.Probe{Process: "2"}, host.Probe{Process: "3"}, host.Probe{Process: "4"})
	verdict(t, a)
	a.Host.(*scripted).unit = "app.service"
	for range 3 {
		if got := verdict(t, a); got != "good" {
			t.Fatalf("after an adoption and two restarts the instance has %s", got)
		}
	}
}

func TestProbe_UnhealthyWithoutReasonIsFailure(t *testing.T) {
	if err := (Reading{}).Check(""); !step.IsFailure(err) {
		t.Errorf("got %v, want a failure", err)
	}
}
