package upgrader

import (
	"io"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
	"github.com/theseusd/theseus/upgrader/stage"
)

// finishedUpgrade returns a cluster of n1 with a finished, uncompleted upgrade that ran with these options.
func finishedUpgrade(t *testing.T, o model.Options) (*Upgrader, *soloCluster) {
	t.Helper()
	s, err := store.Open(t.TempDir(), store.Options{})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	l := &soloCluster{store: s}
	archive := sample.Rollout().Archive
	l.done(t, fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: fsm.Level}, Admin: model.User{Name: "admin"}})
	l.runs(t, "n1", "1.0.0", sample.OldImage)
	l.done(t, fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "u", Archive: archive}})
	l.done(t, fsm.OpStageCommit, fsm.StageCommit{ID: "u", Upgrade: model.Upgrade{ID: "u", Archive: archive, From: "1.0.0", Phase: model.PhaseStaged}})
	l.done(t, fsm.OpUpgradeStart, fsm.UpgradeStart{ID: "u", Options: o, Members: []model.Progress{{ID: "n1", Step: model.StepDone, From: "1.0.0", Image: sample.OldImage}}})
	l.runs(t, "n1", "1.1.0", sample.NewImage)
	l.done(t, fsm.OpUpgradeMove, fsm.UpgradeMove{ID: "u", From: model.PhaseChecking, To: model.PhaseFinished})
	return New(Config{Store: s, Process: idleProcess{}, Cluster: l}), l
}

func (l *soloCluster) done(t *testing.T, op fsm.Op, body any) {
	t.Helper()
	if a, err := l.Propose(t.Context(), fsm.New(op, body)); err != nil || a.Err() != nil {
		t.Fatalf("%s: %v, %v", op, err, a.Err())
	}
}

func (l *soloCluster) runs(t *testing.T, id, version, image string) {
	t.Helper()
	l.done(t, fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: id, Name: id, Version: version, Image: image, Platform: "linux/amd64"}})
}

func TestSoak_OperatorRequests(t *testing.T) {
	soak := model.Options{Soak: time.Hour}
	for _, c := range []struct {
		name    string
		do      func(*Upgrader) error
		joined  string // the image of a member that joined during the soak, or ""
		refusal string
		version string // of the cluster afterwards
	}{
		{"completed by an operator", func(u *Upgrader) error { return u.Control.Complete(t.Context(), nil, "admin") }, "", "", "1.1.0"},
		{"unstaged, it is completed first", func(u *Upgrader) error { _, err := u.Control.Unstage(t.Context(), "admin"); return err }, "", "", "1.1.0"},
		{"unstaged while a new member lags", func(u *Upgrader) error { _, err := u.Control.Unstage(t.Context(), "admin"); return err }, sample.OldImage, "", "1.0.0"},
		{"rolled back", func(u *Upgrader) error { return u.Control.Rollback(t.Context(), "admin") }, "", "", "1.0.0"},
		{"rolled back while a new member lags", func(u *Upgrader) error { return u.Control.Rollback(t.Context(), "admin") }, sample.OldImage, "", "1.0.0"},
		{"a member joined on the new version", func(u *Upgrader) error { return u.Control.Rollback(t.Context(), "admin") }, sample.NewImage, "n2 already ran a later version than 1.0.0", "1.0.0"},
		{"started again", func(u *Upgrader) error { return u.Control.Start(t.Context(), nil, "admin") }, "", "is finished", "1.0.0"},
	} {
		t.Run(c.name, func(t *testing.T) {
			u, l := finishedUpgrade(t, soak)
			if c.joined != "" {
				l.runs(t, "n2", "1.x", c.joined)
			}
			err := c.do(u)
			if c.refusal == "" && err != nil || c.refusal != "" && (model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), c.refusal)) {
				t.Errorf("%v, want %q", err, c.refusal)
			}
			if p, err := u.Look(); err != nil || p.Cluster.Version != c.version {
				t.Errorf("the cluster is at %s (%v), want %s", p.Cluster.Version, err, c.version)
			}
		})
	}
}

// The status is "working" as soon as a rollback is requested. Otherwise a polling client would think that the
// upgrade has ended.
func TestRollback_StatusIsWorking(t *testing.T) {
	u, _ := finishedUpgrade(t, model.Options{Hold: true})
	if err := u.Control.Rollback(t.Context(), "admin"); err != nil {
		t.Fatal(err)
	}
	p, err := u.Look()
	if err != nil {
		t.Fatal(err)
	}
	if is := report.Profile(p, p.Default()).Params; is["status"] != "working" || is["final-state"] != nil {
		t.Errorf("its status is %v, its final state %v", is["status"], is["final-state"])
	}
	for name, do := range map[string]func() error{
		"pause":    func() error { return u.Control.Pause(t.Context(), "admin") },
		"complete": func() error { return u.Control.Complete(t.Context(), nil, "admin") },
		"unstage":  func() error { _, err := u.Control.Unstage(t.Context(), "admin"); return err },
		"start":    func() error { return u.Control.Start(t.Context(), nil, "admin") },
		"stage": func() error {
			_, _, err := u.Uploads.Stage(t.Context(), stage.Request{Body: io.LimitReader(nil, 0), By: "admin", Digest: strings.Repeat("ab", 32)})
			return err
		},
	} {
		if err := do(); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "roll") {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestRollback_OfferedOnlyIfPossible(t *testing.T) {
	u, l := finishedUpgrade(t, model.Options{Soak: time.Hour})
	for _, want := range []string{"it can be rolled back", "it cannot be rolled back: n2 already ran a later version than 1.0.0"} {
		p, err := u.Look()
		if err != nil {
			t.Fatal(err)
		}
		offered := slices.Contains(report.Waiting(p, p.Default()).Options, kind.ChoicesOf(p.Default()).Rollback)
		verified, err := u.Verifier.Verify(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		if notes := strings.Join(verified.Notes, "\n"); !strings.Contains(notes, want) || !strings.Contains(report.Waiting(p, p.Default()).What, want) || offered != (report.RefuseRollback(p, p.Default()) == nil) {
			t.Errorf("verify notes %q, it waits for %+v; want %q", notes, report.Waiting(p, p.Default()), want)
		}
		l.runs(t, "n2", "1.1.0", sample.NewImage) // joins
	}
}

func TestStage_RefusedUntilCompleted(t *testing.T) {
	next := strings.Repeat("ab", 32)
	for _, c := range []struct {
		name string
		o    model.Options
		late bool // a member lags behind
		want []string
	}{
		{"soaking", model.Options{Soak: time.Hour}, false, []string{"soaks until 20", "rolled back", "`theseus system upgrade complete`"}},
		{"held", model.Options{Hold: true}, false, []string{"waits for an operator", "`theseus system upgrade complete`"}},
		{"in the background", model.Options{Mode: model.ModeBackground}, false, []string{"waits for an operator", "`theseus system upgrade complete`"}},
		{"a member lags", model.Options{}, true, []string{"waits for n2", "`theseus system upgrade complete --without NAME`"}},
	} {
		t.Run(c.name, func(t *testing.T) {
			u, l := finishedUpgrade(t, c.o)
			if c.late {
				l.runs(t, "n2", "1.0.0", sample.OldImage)
			}
			for _, digest := range []string{next, ""} { // with and without a digest in advance
				_, _, err := u.Uploads.Stage(t.Context(), stage.Request{Body: io.LimitReader(nil, 0), By: "admin", Digest: digest})
				if model.KindOf(err) != model.Conflict || slices.ContainsFunc(c.want, func(w string) bool { return !strings.Contains(err.Error(), w) }) {
					t.Errorf("staged: %v, want %q", err, c.want)
				}
			}
			if c.late { // unstaging does not complete it either
				if _, err := u.Control.Unstage(t.Context(), "admin"); err != nil {
					t.Fatal(err)
				}
				if _, _, err := u.Uploads.Stage(t.Context(), stage.Request{Body: io.LimitReader(nil, 0), By: "admin", Digest: next}); model.KindOf(err) != model.Conflict {
					t.Errorf("staged after it was unstaged: %v", err)
				}
				if err := u.Control.Complete(t.Context(), []byte(`{"without":["n2"]}`), "admin"); err != nil {
					t.Errorf("complete what was unstaged: %v", err)
				}
			}
			if p, err := u.Look(); err != nil || !c.late && p.Default() == nil {
				t.Errorf("the upgrade was deleted: %v", err)
			}
		})
	}
}
