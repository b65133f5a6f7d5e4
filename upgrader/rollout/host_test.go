package rollout

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// hostPatch returns a rolling patch in which each of three hosts has an update.
func hostPatch() *model.Upgrade {
	u := sample.Rollout()
	u.From, u.Archive = "", model.Archive{Hosts: &model.HostRun{Patch: true, Reboot: model.RebootIfNeeded}}
	for i := range u.Members {
		u.Members[i].Image, u.Members[i].Host = "", &model.HostWork{Packages: []model.PackageChange{{Name: "libc6"}}}
	}
	return u
}

// hostSurvey returns the survey of the leader n1. Each state is that of one host: its db is "ok", "sick" or
// "leads", it has "none", or the host is "off".
func hostSurvey(states string) Observed {
	s := observedBy("n1").leading()
	s.Answered, s.Instances = map[string]bool{}, map[string][]model.Instance{}
	for i, state := range strings.Fields(states) {
		id := s.Voters[i]
		if state != "off" {
			s.Answered[id] = true
		}
		if state != "none" {
			s.Instances[id] = []model.Instance{{Service: "db", Healthy: state == "ok" || state == "leads", Leader: state == "leads", Reason: state}}
		}
	}
	return s
}

func TestHostOrder_UnhealthyFirstLeadersLast(t *testing.T) {
	for states, want := range map[string]string{
		"ok ok ok":      "n2 n3 n1",
		"ok leads ok":   "n3 n1 n2",
		"sick leads ok": "n1 n3 n2",
		"leads ok sick": "n3 n2 n1",
	} {
		ids, s := []string{"n1", "n2", "n3"}, hostSurvey(states)
		slices.SortStableFunc(ids, func(a, b string) int { return s.survey().ByRole(a, b) })
		if got := strings.Join(ids, " "); got != want {
			t.Errorf("%s: got %s, want %s", states, got, want)
		}
	}
}

func TestHostTurn_RefusedIfServiceUnhealthy(t *testing.T) {
	cure, without := model.Options{Ignore: []string{model.IgnoreUnhealthy}}, model.Options{Exclude: []string{"n3"}}
	for _, c := range []struct {
		name, states string
		options      model.Options
		asks         bool // the db of n2 has safe-to-stop
		want         string
	}{
		{name: "all are healthy", states: "ok ok leads"},
		{name: "its own is sick", states: "ok sick ok", want: "db is not healthy on n2"},
		{name: "another is sick", states: "ok ok sick", want: "db is not healthy on n3"},
		{name: "a service that it lacks is sick", states: "ok none sick", want: "db is not healthy on n3"},
		{name: "another host is off", states: "ok ok off", want: "n3 does not answer"},
		{name: "it is off", states: "ok off ok", options: cure, want: "n2 does not answer"},
		{name: "two leaders", states: "leads ok leads", want: "db has more than one leader (n1, n3)"},
		{name: "a cure for itself", states: "ok sick sick", options: cure},
		{name: "a cure for another", states: "ok ok sick", options: cure, want: "db is not healthy on n3"},
		{name: "excluded, and db cannot be asked", states: "ok ok off", options: without, want: "db is not healthy on n3"},
		{name: "excluded, and db can be asked", states: "ok ok off", options: without, asks: true},
		{name: "excluded, and the quorum is ignored", states: "ok ok off", options: model.Options{Exclude: without.Exclude, Ignore: []string{model.IgnoreQuorum}}},
	} {
		s := hostSurvey(c.states)
		if c.asks {
			s.Instances["n2"][0].Commands = []string{"safe-to-stop"}
		}
		if got := HostObjection(s, c.options, "n2"); !strings.Contains(got, c.want) || (got == "") != (c.want == "") {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func TestNext_Hosts(t *testing.T) {
	turn := func(step model.Step) *model.Upgrade { return sample.Turn(hostPatch(), "n2", step) }
	idle, empty := hostPatch(), hostPatch()
	idle.Member("n3").Host, empty.Members = &model.HostWork{}, nil
	well := func(*Observed) {}
	late := func(s *Observed) { s.Waited = 100 * time.Hour }
	closed := func(s *Observed) { s.Open = false }
	maintenance := func(s *Observed) { s.Maintenance = true }
	for _, c := range []struct {
		name   string
		u      *model.Upgrade
		change func(*Observed)
		want   fsm.Op
	}{
		{"a host gets the turn", hostPatch(), well, fsm.OpTurnGrant},
		{"a host with nothing to do is skipped", idle, well, fsm.OpUpgradeSkip},
		{"no turn in a maintenance", idle, maintenance, ""},
		{"no turn outside the window", hostPatch(), closed, ""},
		{"an unclaimed turn expires", turn(model.StepWaiting), late, fsm.OpTurnStep},
		{"an unclaimed turn ends with the window", turn(model.StepWaiting), closed, fsm.OpTurnWithdraw},
		{"a claimed turn outlasts the window", turn(model.StepClaimed), closed, ""},
		{"a drain never expires", turn(model.StepDraining), late, ""},
		{"a reboot never expires", turn(model.StepLeaving), late, ""},
		{"a probation never expires", turn(model.StepProbation), late, ""},
		{"a run without hosts fails", empty, well, fsm.OpUpgradeMove},
	} {
		s := hostSurvey("ok ok ok")
		c.change(&s)
		if got := Next(c.u, s); got.Op != c.want || got.Do != "" {
			t.Errorf("%s: got %+v, want %q", c.name, got, c.want)
		}
	}
}

// A skipped host may have updates by now, so only a host that is done keeps its result.
func TestNextRun_KeepsResultOnlyOfDoneHosts(t *testing.T) {
	u := hostPatch()
	for i, step := range []model.Step{model.StepDone, model.StepSkipped, model.StepFailed} {
		u.Members[i].Step = step
	}
	describe := func(exclude ...string) (text string) {
		for _, row := range HostRows(u, sample.Members(), exclude, "") {
			if text += row.ID + " " + string(row.Step); row.Host != nil {
				text += " with work"
			}
			text += ";"
		}
		return text
	}
	if got := describe(); got != "n1 done with work;n2 waiting;n3 waiting;" {
		t.Errorf("all hosts: %s", got)
	}
	u.Archive.Hosts.Only = []string{"n2", "n3"}
	if got := describe("n3"); got != "n2 waiting;" {
		t.Errorf("some hosts: %s", got)
	}
}

func TestFailure_GroupsEqualFindings(t *testing.T) {
	u := hostPatch()
	u.Phase = model.PhaseChecking
	for i, finding := range []string{"libssl3 is missing", "no room", "libssl3 is missing"} {
		u.Members[i].Findings = []string{finding}
	}
	if got := Look(u, observedBy("n1")).failure(); got != "n1, n3: libssl3 is missing; n2: no room; nothing was changed" {
		t.Error(got)
	}
}
