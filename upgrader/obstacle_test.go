package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// randomCluster is a generated cluster: one store, and members with generated responses.
type randomCluster struct {
	soloCluster
	cluster model.Cluster
	voters  []string
	members map[string]fakeMember
	archive model.Archive
}

// fakeMember holds a member's responses.
type fakeMember struct {
	silent bool
	found  []model.Finding // preflight findings
	behind time.Duration   // clock offset
	trial  []string
	unfit  bool   // it cannot run migrations
	digest string // the digest of its records
}

func (p *randomCluster) Voters() []string { return p.voters }

func (p *randomCluster) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if err := fsm.Gate(c.Op, p.cluster); err != nil {
		return fsm.Answer{}, err
	}
	return p.soloCluster.Propose(ctx, c)
}

func (p *randomCluster) Call(_ context.Context, member, path string, _, out any) error {
	m := p.members[member]
	if m.silent {
		return errors.New("connection refused")
	}
	answers := map[string]any{
		peer.PathHealth:      peer.Health{},
		"/upgrade/preflight": control.PreflightAnswer{Heard: time.Now().Add(-m.behind), Said: time.Now().Add(-m.behind), Findings: m.found},
		"/upgrade/check":     preflight.TrialResult{Findings: m.trial},
		"/upgrade/digest":    map[string]string{"digest": m.digest},
		"/upgrade/estimate":  p.estimates(m),
	}
	raw, err := json.Marshal(answers[path])
	if err != nil {
		return err
	}
	return json.Unmarshal(raw, out)
}

func (p *randomCluster) estimates(m fakeMember) (all []control.Estimate) {
	for _, one := range p.archive.Migrations {
		all = append(all, control.Estimate{Name: one.Name, Items: 1, Commits: 1, Unfit: m.unfit, Error: map[bool]string{true: "start it: no such file"}[m.unfit]})
	}
	return all
}

// generator makes the random choices for a cluster. Half of the clusters have no problems.
type generator struct {
	roll    func(what string, n int) int
	healthy bool
}

func (d generator) one(what string, in int) bool { return d.roll(what, in) == 0 }

// problem is like generator.one, but for a condition that prevents a start. It is never true in a healthy
// cluster.
func (d generator) problem(what string, in int) bool { return !d.healthy && d.one(what, in) }

// anyCluster generates a cluster whose records may be in any state.
func anyCluster(t fataler, dir string, roll generator) *Upgrader {
	s, err := store.Open(dir, store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	p := &randomCluster{soloCluster: soloCluster{store: s}, members: map[string]fakeMember{}, archive: anyArchive(roll)}
	p.cluster = model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}
	if roll.problem("failed before", 6) {
		p.cluster.Failed = map[string]string{p.archive.Digest: "it died three times"}
	}
	u := New(Config{Store: s, Process: idleProcess{}, Cluster: p, Self: model.Member{ID: "n1"}})
	do := func(op fsm.Op, body any) {
		if a, err := p.soloCluster.Propose(context.Background(), fsm.New(op, body)); err != nil || a.Err() != nil {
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
	if !roll.problem("nothing staged", 10) {
		stage(anyUpgrade(roll, p.archive, control.DefaultOptions()))
	}
	return u
}

func anyArchive(roll generator) model.Archive {
	a := model.Archive{Digest: "ab", Version: "1.1.0", Images: map[string]string{"linux/amd64": sample.NewImage}}
	if roll.problem("rules", 5) {
		a.Rules = &model.Rules{Companions: map[string]string{"mke": ">= 3.4"}}
	}
	if roll.one("migrations", 3) {
		a.Migrations = anyMigrations(roll.roll)
	}
	return a
}

func anyMember(roll generator, id string) (model.Member, fakeMember) {
	m := model.Member{ID: id, Name: id, Version: "1.0.0", Image: sample.OldImage, Platform: "linux/amd64", Observer: id != "n1" && roll.one("observer", 5)}
	answers := fakeMember{silent: roll.problem("silent", 12), unfit: roll.problem("unfit", 12)}
	if roll.one("ahead", 6) {
		m.Version, m.Image = "1.1.0", sample.NewImage
	}
	if roll.healthy {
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
		answers.digest = "other records"
	}
	return m, answers
}

func anyUpgrade(roll generator, a model.Archive, o model.Options) model.Upgrade {
	up := model.Upgrade{ID: "u", Archive: a, Phase: model.PhaseStaged, Options: o}
	if roll.one("moved", 2) {
		phases := []model.Phase{model.PhaseChecking, model.PhaseRolling, model.PhaseVerifying, model.PhaseMigrating, model.PhaseReverting, model.PhaseFinished, model.PhaseFailed, model.PhaseFailed, model.PhaseFailed}
		up.Phase, up.Runs = phases[roll.roll("phase", len(phases))], 1
		up.Stop, up.Options.Hold = roll.problem("stop", 10), roll.one("held", 2)
	}
	if up.Phase != model.PhaseStaged && up.Phase != model.PhaseChecking && roll.problem("out", 5) {
		up.Turn = &model.Turn{Member: "n1", Back: up.Phase == model.PhaseFailed || up.Phase == model.PhaseReverting}
	}
	if up.Runs > 0 && roll.problem("roll-back", 10) {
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

// anyStartBody generates the body of a start request with random options.
func anyStartBody(roll generator) []byte {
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
		"on": {nil, "n2", ""}, "parallel": {nil, 2, 0}, "apart": {nil, "role"}, "first": {nil, "n9", ""}, "bake": {nil, "1h", "long"},
		"requireApproval": {nil, false, true},
	}
	body := map[string]any{}
	for _, name := range optionNames() {
		if all := values[name]; len(all) == 0 {
			panic("no sample values for option " + name)
		} else if roll.one(name, 6) {
			body[name] = all[0]
			if !roll.healthy {
				body[name] = all[min(roll.roll("value", len(all)), roll.roll("better value", len(all)))] // prefer the first values; the last ones are invalid
			}
		}
	}
	raw, err := json.Marshal(body)
	if err != nil {
		panic(err)
	}
	return raw
}

// optionNames returns the fields of a start request.
func optionNames() (names []string) {
	for _, o := range option.Table {
		if !o.SentInMore() {
			names = append(names, o.Name)
		}
	}
	slices.Sort(names)
	return names
}

func TestCheck_AgreesWithStart(t *testing.T) {
	outcomes := map[string]int{}
	for rounds := 0; rounds < 20 && (outcomes["started"] == 0 || outcomes["refused"] == 0); rounds++ { // with -short a round is 20 draws
		rapid.Check(t, func(rt *rapid.T) {
			dir, err := os.MkdirTemp(t.TempDir(), "")
			if err != nil {
				rt.Fatal(err)
			}
			roll := generator{roll: rapidRoll(rt)}
			roll.healthy = roll.one("well", 2)
			u := anyCluster(rt, dir, roll)
			defer u.Store.Close()
			outcomes[checkThenStart(rt, u, anyStartBody(roll))]++
		})
	}
	if outcomes["started"] == 0 || outcomes["refused"] == 0 {
		t.Errorf("want both started and refused cases, got %v", outcomes)
	}
	t.Log(outcomes)
}

// checkThenStart asserts that a start agrees with the check just before it.
func checkThenStart(t fataler, u *Upgrader, body []byte) (outcome string) {
	ctx := context.Background()
	report, malformed := u.Checker.Report(ctx, body)
	before, err := u.Look()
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
		checkRefusal(t, body, report, refusal)
		return "refused"
	}
	after, err := u.Look()
	switch {
	case err != nil:
		t.Fatal(err)
	case before.Default().Phase.Status() == "working":
		return "under way"
	case after.Default().Phase == model.PhaseChecking && after.Default().Runs == before.Default().Runs+1:
		return "started"
	case after.Default().Schedule != nil:
		return "scheduled"
	}
	t.Fatalf("%s: the start was accepted but had no effect: %+v", body, after.Default())
	return ""
}

func checkRefusal(t fataler, body []byte, report model.CheckReport, refusal error) {
	var all []string
	for _, f := range report.Refusals() {
		all = append(all, f.String())
	}
	var p *model.Problem
	if report.OK || !errors.As(refusal, &p) {
		t.Fatalf("%s: the check is ok: %t, and the start is refused: %v", body, report.OK, refusal)
	}
	for _, message := range p.Messages {
		if !slices.Contains(all, message) {
			t.Fatalf("%s: the start is refused with\n%s\nand the check finds\n%s", body, message, strings.Join(all, "\n"))
		}
	}
}
