package control

import (
	"context"
	"encoding/json"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// soloCluster is a cluster of one without findings, which applies proposals directly to its store.
type soloCluster struct {
	nodetest.NoCluster
	store *store.Store
	index uint64
}

func (l *soloCluster) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	confirm.Release(ctx) // as the real cluster does
	l.index++
	return l.store.Apply([]store.Entry{{Index: l.index, Term: 1, Data: c.Encode()}})[0], l.store.Fault()
}

func (l *soloCluster) Leading() bool                                                      { return true }
func (l *soloCluster) Voters() []string                                                   { return []string{"1"} }
func (l *soloCluster) Call(context.Context, string, string, any, any) error               { return nil }
func (l *soloCluster) Handle(string, func(context.Context, json.RawMessage) (any, error)) {}

// stagedFor returns a Service with a staged upgrade and the given number of members on record.
func stagedFor(t *testing.T, members int, migrations ...model.Migration) (*Service, *soloCluster) {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { s.Close() })
	l := &soloCluster{store: s}
	a := model.Archive{Digest: "ab", Version: "1.1.0", Images: map[string]string{"linux/amd64": sample.NewImage}, Migrations: migrations}
	commands := []fsm.Command{
		fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: a}}),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: a, Phase: model.PhaseStaged}}),
	}
	for _, id := range []string{"1", "2", "3"}[:members] {
		commands = append(commands, fsm.New(fsm.OpMemberReport, fsm.MemberReport{
			Member: model.Member{ID: id, Name: "n" + id, Version: "1.0.0", Image: sample.OldImage, Platform: "linux/amd64"}}))
	}
	for _, c := range commands {
		if a, err := l.Propose(t.Context(), c); err != nil || a.Err() != nil {
			t.Fatalf("%s: %v, %v", c.Op, err, a.Err())
		}
	}
	checker := &Checker{Node: &node.Node{Cluster: l, Records: s}, Comparer: &drive.Comparer{Node: &node.Node{Cluster: l}}}
	return &Service{Node: &node.Node{Records: s, Cluster: l}, Checker: checker}, l
}

func TestStart_WhileRunning(t *testing.T) {
	s, _ := stagedFor(t, 3)
	if err := s.Start(t.Context(), []byte(`{"hold":true,"deadline":"2h"}`), "admin"); err != nil {
		t.Fatal(err)
	}
	for body, names := range map[string]string{
		``:                                "",
		`{"hold":true,"deadline":"120m"}`: "", // the same as the running options
		`{"exclude":[],"onFailure":"halt","mode":"complete"}`: "",
		`{"hold":false}`: ": hold",
		`{"onFailure":"rollback","deadline":"1h","hold":true}`:                       ": deadline, onFailure",
		`{"at":"` + time.Now().Add(time.Hour).UTC().Format(time.RFC3339) + `"}`:      ": at",
		`{"exclude":["n2"],"window":"00:00-24:00","Await":"1m","ignore":["quorum"]}`: ": await, exclude, ignore, window",
	} {
		err := s.Start(t.Context(), []byte(body), "admin")
		if names == "" && err != nil || names != "" && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "different run options"+names+": ")) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func TestStart_IneffectiveOptions(t *testing.T) {
	move, drop := model.Migration{Name: "m", Phase: model.Migrate}, model.Migration{Name: "d", Phase: model.Contract}
	for _, c := range []struct {
		body       string
		members    int
		migrations []model.Migration
		why        string
	}{
		{`{"holdAfter":2}`, 3, nil, ""},
		{`{"holdAfter":3}`, 3, nil, "run option holdAfter has no effect: 3 members to upgrade in total"},
		{`{"holdAfter":2,"exclude":["n3"]}`, 3, nil, "run option holdAfter has no effect: 2 members to upgrade in total"},
		{`{"holdAfter":1}`, 1, nil, "run option holdAfter has no effect: 1 member to upgrade in total"},
		{`{"throttle":5}`, 1, nil, "run option throttle has no effect: the upgrade to 1.1.0 has no migrations"},
		{`{"throttle":5}`, 1, []model.Migration{drop}, ""},
		{`{"throttle":0}`, 1, nil, ""},
		{`{"mode":"background"}`, 1, []model.Migration{drop}, "run option mode has no effect: no data"},
		{`{"mode":"background"}`, 1, []model.Migration{move}, ""},
		{`{"mode":"complete"}`, 1, nil, ""},
		{`{"stall":"5m"}`, 1, []model.Migration{drop}, "run option stall has no effect: no migration"},
		{`{"stall":"5m","mode":"background"}`, 1, []model.Migration{move}, "run option stall has no effect: no migration"},
		{`{"stall":"5m"}`, 1, []model.Migration{move}, ""},
	} {
		s, _ := stagedFor(t, c.members, c.migrations...)
		err := s.Start(t.Context(), []byte(c.body), "admin")
		if c.why == "" && err != nil || c.why != "" && (model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), c.why)) {
			t.Errorf("%s with %d members: %v", c.body, c.members, err)
		}
	}
}

// racingCluster applies another command just before the first proposal.
type racingCluster struct {
	*soloCluster
	first *fsm.Command
}

func (o *racingCluster) Propose(ctx context.Context, c fsm.Command) (fsm.Answer, error) {
	if first := o.first; first != nil {
		o.first = nil
		if a, err := o.soloCluster.Propose(ctx, *first); err != nil || a.Err() != nil {
			return a, err
		}
	}
	return o.soloCluster.Propose(ctx, c)
}

func TestStart_LostRace(t *testing.T) {
	another := fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: DefaultOptions()})
	cleared := fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
	for _, c := range []struct {
		name, body string
		first      fsm.Command
		want       string
	}{
		{"another start was faster", ``, another, ""},
		{"another start, with other options", `{"hold":true}`, another, "different run options: hold"},
		{"unstaged meanwhile", ``, cleared, "changed while it was being started"},
	} {
		s, l := stagedFor(t, 1)
		s.Cluster = &racingCluster{soloCluster: l, first: &c.first}
		err := s.Start(t.Context(), []byte(c.body), "admin")
		if c.want == "" && err != nil || c.want != "" && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), c.want)) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestStart_NoteDescribesCompletion(t *testing.T) {
	for _, c := range []struct {
		body string
		soak time.Duration
		want string
	}{
		{``, DefaultSoak, "soaks for 30m at the end, can be rolled back until then, and completes"},
		{`{"soak":"0"}`, 0, "completes immediately at the end, and cannot be rolled back after that"},
		{`{"hold":true}`, 0, "waits for `theseus system upgrade complete` at the end"},
	} {
		s, _ := stagedFor(t, 1)
		got := ""
		if err := s.Start(t.Context(), []byte(c.body), "admin"); err != nil {
			got = err.Error()
		}
		p, err := s.Look()
		if err != nil {
			t.Fatal(err)
		}
		if got += strings.Join(p.Default().Transcript, " "); !strings.Contains(got, c.want) || p.Default().Options.Soak != c.soak {
			t.Errorf("%s: %s, soak %s", c.body, got, p.Default().Options.Soak)
		}
	}
}
