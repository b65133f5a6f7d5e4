package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/start"
	"github.com/theseusd/theseus/upgrader/trial"
)

// panel is a cluster that is drawn: one store, and members that answer what was drawn.
type panel struct {
	lone
	cluster model.Cluster
	voters  []string
	members map[string]panelist
	archive model.Archive
}

// panelist is what a member answers.
type panelist struct {
	silent bool
	found  []model.Finding // of its machine
	behind time.Duration   // its clock
	trial  []string
	unfit  bool   // it cannot run migrations
	holds  string // the digest of its records
}

func (p *panel) Voters() []string { return p.voters }

func (p *panel) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if err := fsm.Gate(c.Op, p.cluster); err != nil {
		return fsm.Answer{}, err
	}
	return p.lone.Propose(ctx, c)
}

func (p *panel) Call(_ context.Context, member, path string, _, out any) error {
	m := p.members[member]
	if m.silent {
		return errors.New("connection refused")
	}
	answers := map[string]any{
		peer.PathHealth:      peer.Health{},
		"/upgrade/preflight": readiness.Answer{Heard: time.Now().Add(-m.behind), Said: time.Now().Add(-m.behind), Findings: m.found},
		"/upgrade/check":     trial.Result{Findings: m.trial},
		"/upgrade/digest":    map[string]string{"digest": m.holds},
		"/upgrade/estimate":  p.estimates(m),
	}
	raw, err := json.Marshal(answers[path])
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

func (p *panel) estimates(m panelist) (all []readiness.Estimate) {
	for _, one := range p.archive.Migrations {
		all = append(all, readiness.Estimate{Name: one.Name, Items: 1, Commits: 1, Unfit: m.unfit, Error: map[bool]string{true: "start it: no such file"}[m.unfit]})
	}
	return all
}

// draw is what a panel is drawn from. In half of them nothing is wrong.
type draw struct {
	roll func(what string, n int) int
	well bool
}

func (d draw) one(what string, in int) bool { return d.roll(what, in) == 0 }

// ill is one for what refuses a start.
func (d draw) ill(what string, in int) bool { return !d.well && d.one(what, in) }

// anyPanel is a cluster in any state that the records can be in.
func anyPanel(t judge, dir string, roll draw) *Upgrader {
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	p := &panel{lone: lone{store: s}, members: map[string]panelist{}, archive: anyArchive(roll)}
	p.cluster = model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}
	if roll.ill("failed before", 6) {
		p.cluster.Failed = map[string]string{p.archive.Digest: "it died three times"}
	}
	u := New(Config{Store: s, Cluster: p, Self: model.Member{ID: "n1"}})
	do := func(op fsm.Op, body any) {
		if a, err := p.lone.Propose(context.Background(), fsm.New(op, body)); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", op, err, a.Err())
		}
	}
	do(fsm.OpClusterInit, fsm.ClusterInit{Cluster: p.cluster, Admin: model.User{Name: "admin"}})
	for n := range 1 + roll.roll("members", 5) {
		m, answers := anyMember(roll, fmt.Sprint("n", n+1))
		p.members[m.ID] = answers
		if !m.Observer {
			p.voters = append(p.voters, m.ID)
		}
		do(fsm.OpMemberReport, fsm.MemberReport{Member: m})
	}
	stage := func(up model.Upgrade) {
		do(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: up.ID, Archive: up.Archive}})
		do(fsm.OpStageCommit, fsm.StageCommit{ID: up.ID, Upgrade: up})
	}
	if roll.one("one before", 4) {
		stage(model.Upgrade{ID: "before", Archive: model.Archive{Digest: "cd", Version: "1.0.0"}, Phase: model.PhaseFinished, Completed: true})
	}
	if !roll.ill("nothing staged", 10) {
		stage(anyUpgrade(roll, p.archive, start.Defaults()))
	}
	return u
}

func anyArchive(roll draw) model.Archive {
	a := model.Archive{Digest: "ab", Version: "1.1.0", Images: map[string]string{"linux/amd64": sample.NewImage}}
	if roll.ill("rules", 5) {
		a.Rules = &model.Rules{Companions: map[string]string{"mke": ">= 3.4"}}
	}
	if roll.one("migrations", 3) {
		a.Migrations = anyMigrations(roll.roll)
	}
	return a
}

func anyMember(roll draw, id string) (model.Member, panelist) {
	m := model.Member{ID: id, Name: id, Version: "1.0.0", Image: sample.OldImage, Platform: "linux/amd64", Observer: id != "n1" && roll.one("observer", 5)}
	answers := panelist{silent: roll.ill("silent", 12), unfit: roll.ill("unfit", 12)}
	if roll.one("ahead", 6) {
		m.Version, m.Image = "1.1.0", sample.NewImage
	}
	if roll.well {
		return m, answers
	}
	switch roll.roll("ailment", 20) {
	case 0:
		m.Version = "0.8.0"
	case 6:
		m.Issues = []string{"its binary was replaced"}
	case 7:
		answers.behind = time.Hour
	case 8:
		answers.found = []model.Finding{{Name: preflight.Disk, Severity: model.Hard, What: "not enough free disk space"}}
	case 9:
		answers.found = []model.Finding{{Name: preflight.DiskErrors, Severity: model.Soft, What: "errors", Remedy: "check it"}}
	case 10:
		answers.trial = []string{"cannot read members"}
	case 11:
		answers.holds = "other records"
	}
	return m, answers
}

func anyUpgrade(roll draw, a model.Archive, o model.Options) model.Upgrade {
	up := model.Upgrade{ID: "u", Archive: a, Phase: model.PhaseStaged, Options: o}
	if roll.one("moved", 2) {
		phases := []model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseReverting, model.PhaseFinished, model.PhaseFailed, model.PhaseFailed, model.PhaseFailed}
		up.Phase, up.Runs = phases[roll.roll("phase", len(phases))], 1
		up.Stop, up.Options.Hold = roll.ill("stop", 10), roll.one("held", 2)
	}
	if up.Phase != model.PhaseStaged && up.Phase != model.PhaseChecking && roll.ill("out", 5) {
		up.Turn = &model.Turn{Member: "n1", Back: up.Phase == model.PhaseFailed || up.Phase == model.PhaseReverting}
	}
	if up.Runs > 0 && roll.ill("roll-back", 10) {
		up.Rollback = "admin"
	}
	if roll.one("left out at stage", 8) {
		up.Options.Exclude = []string{"n2"}
	}
	if up.Phase == model.PhaseStaged && roll.one("scheduled", 8) {
		up.Schedule = &model.Schedule{At: time.Now().Add(time.Hour).Format(time.RFC3339), Options: o}
	}
	return up
}

// anyOrder is the body of a run, with any of its options.
func anyOrder(roll draw) []byte {
	now := time.Now().UTC()
	at := func(d time.Duration) string { return now.Add(d).Format(time.RFC3339) }
	values := map[string][]any{
		"deadline":  {"2h", "1h", "0s"},
		"probation": {"0s", "10s", 7},
		"at":        {at(time.Hour), at(-20 * time.Second), at(-time.Hour), ""},
		"window":    {"00:00-24:00", laterToday(), "at night"},
		"exclude":   {[]string{"n2"}, []string{}, []string{"n3", "n9"}, []string{"n1", "n2", "n3"}},
		"onFailure": {"rollback", "halt", "explode"},
		"mode":      {"background", "complete", "slowly"},
		"throttle":  {500, 0, -1},
		"hold":      {true, false},
		"holdAfter": {1, 2, 0, 9, -1},
		"await":     {"30m", "0s"},
		"ignore":    {[]string{"quorum", "clock-offset", "issues", "companion", "disk-errors"}, []string{}, []string{"disk"}},
		"force":     {true, false},
		"backup":    {"none", "all"},
		"soak":      {"1h", "0s", "-1s"},
		"stall":     {"5m", "0s"}, "healthWait": {"90s"}, "maxUnavailable": {1, "0%"},
	}
	said := map[string]any{}
	for _, name := range optionNames() {
		if all := values[name]; len(all) == 0 {
			panic("the property draws no " + name)
		} else if roll.one(name, 6) {
			said[name] = all[0]
			if !roll.well {
				said[name] = all[min(roll.roll("value", len(all)), roll.roll("better value", len(all)))] // the last are bad
			}
		}
	}
	raw, err := json.Marshal(said)
	if err != nil {
		panic(err)
	}
	return raw
}

// optionNames are the fields of the body of a run.
func optionNames() (names []string) {
	for _, f := range reflect.VisibleFields(reflect.TypeFor[start.Body]()) {
		names = append(names, f.Tag.Get("json"))
	}
	slices.Sort(names)
	return names
}

func TestACheckThatIsOKMeansAStartThatIsAccepted(t *testing.T) {
	outcomes := map[string]int{}
	for rounds := 0; rounds < 20 && (outcomes["started"] == 0 || outcomes["refused"] == 0); rounds++ { // with -short a round is 20 draws
		rapid.Check(t, func(rt *rapid.T) {
			dir, err := os.MkdirTemp(t.TempDir(), "")
			if err != nil {
				rt.Fatal(err)
			}
			roll := draw{roll: drawn(rt)}
			roll.well = roll.one("well", 2)
			u := anyPanel(rt, dir, roll)
			defer u.Store.Close()
			outcomes[checkThenStart(rt, u, anyOrder(roll))]++
		})
	}
	if outcomes["started"] == 0 || outcomes["refused"] == 0 {
		t.Errorf("it holds for nothing: %v", outcomes)
	}
	t.Log(outcomes)
}

// checkThenStart holds a start to what a check said a moment before.
func checkThenStart(t judge, u *Upgrader, body []byte) (outcome string) {
	ctx := context.Background()
	report, malformed := u.Checker.Report(ctx, body)
	before, err := u.look()
	if err != nil {
		t.Fatal(err)
	}
	refusal := u.Control.Start(ctx, body, "admin")
	if malformed != nil {
		if refusal == nil || refusal.Error() != malformed.Error() {
			t.Fatalf("%s: the check ends in %v, and the start in %v", body, malformed, refusal)
		}
		return "malformed"
	}
	if refusal != nil {
		holdRefusal(t, body, report, refusal)
		return "refused"
	}
	after, err := u.look()
	switch {
	case err != nil:
		t.Fatal(err)
	case before.Upgrade.Phase.Status() == "working":
		return "under way"
	case after.Upgrade.Phase == model.PhaseChecking && after.Upgrade.Runs == before.Upgrade.Runs+1:
		return "started"
	case after.Upgrade.Schedule != nil:
		return "scheduled"
	}
	t.Fatalf("%s: it was accepted, and nothing came of it: %+v", body, after.Upgrade)
	return ""
}

func holdRefusal(t judge, body []byte, report model.CheckReport, refusal error) {
	var said []string
	for _, f := range report.Refusals() {
		said = append(said, f.String())
	}
	var p *model.Problem
	if report.OK || !errors.As(refusal, &p) {
		t.Fatalf("%s: the check is ok: %t, and the start is refused: %v", body, report.OK, refusal)
	}
	for _, message := range p.Messages {
		if !slices.Contains(said, message) {
			t.Fatalf("%s: the start is refused with\n%s\nand the check finds\n%s", body, message, strings.Join(said, "\n"))
		}
	}
}
