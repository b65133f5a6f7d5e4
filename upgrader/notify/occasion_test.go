package notify

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func started(u *model.Upgrade) { u.Started = "2026-12-22T00:00:00Z" }

func TestDueNotices_ByState(t *testing.T) {
	blocked := func(passed time.Duration) func(*model.Upgrade) {
		return func(u *model.Upgrade) {
			u.Wait = model.Wait{For: rollout.WaitKey(u, true), Why: "n3 is down", Passed: passed}
		}
	}
	for _, c := range []struct {
		name     string
		u        *model.Upgrade
		types    []string
		wantText string
	}{
		{"staged", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Phase, u.Started = model.PhaseStaged, "" }), nil, ""},
		{"under way", sample.Rollout(), nil, ""},
		{"blocked for a moment", sample.Asking(sample.Rollout(), blocked(time.Minute)), nil, ""},
		{"blocked", sample.Asking(sample.Rollout(), blocked(report.BlockedThreshold)), []string{model.NoticeWaiting}, "n3 is down"},
		{"paused", sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Paused = &model.Pause{By: "admin", Since: "x"} }), []string{model.NoticeWaiting}, "theseus system upgrade resume"},
		{"a member was reverted, and it failed", sample.Asking(sample.FailedWith(model.StepReverted), func(u *model.Upgrade) {
			for i := range u.Members {
				if u.Members[i].Step == model.StepReverted {
					u.Members[i].Attempt, u.Members[i].Reason = 1, "it died"
				}
			}
		}), []string{model.NoticeReverted, model.NoticeFailed}, "it died"},
	} {
		if c.u.Phase != model.PhaseStaged {
			started(c.u)
		}
		p := ledger.Picture{Runs: sample.Runs(c.u), Members: sample.Members(), Cluster: model.Cluster{ID: "c", Version: "1.0.0"}}
		all := worded(p, nil)
		var types []string
		text := ""
		for _, n := range all {
			types, text = append(types, n.Type), text+n.Text
		}
		if !slices.Equal(types, c.types) || !strings.Contains(text, c.wantText) {
			t.Errorf("%s: %q: %s", c.name, types, text)
		}
		for i, n := range worded(p, nil) {
			if n.ID != all[i].ID {
				t.Errorf("%s: a message has two ids", c.name)
			}
		}
	}
}

func TestDueNotices_NamesRequester(t *testing.T) {
	u := sample.Asking(sample.FailedWith(model.StepReverted), func(u *model.Upgrade) {
		u.Back, u.Asked, u.Final = model.BackDone, "alice", "rolled back to "+u.From
		for i := range u.Members {
			u.Members[i].Step, u.Members[i].Attempt, u.Members[i].Reason = model.StepReverted, 1, ""
		}
	})
	started(u)
	all := worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}, nil)
	if len(all) != len(u.Members)+1 {
		t.Fatalf("the messages are %+v", all)
	}
	for _, n := range all {
		if !strings.Contains(n.Text, "alice asked") || n.About.Reason != "alice asked for the rollback" {
			t.Errorf("%s: %s", n.Type, n.Text)
		}
	}
}

// A run that failed and was restarted at once still gets its message, from the history.
func TestDueNotices_FromHistory(t *testing.T) {
	past := sample.FailedWith(model.StepFailed)
	started(past)
	now := sample.Asking(sample.Rollout(), func(u *model.Upgrade) { u.Runs = past.Runs + 1 })
	started(now)
	p := ledger.Picture{Runs: []*model.Upgrade{now}, Members: sample.Members()}
	if all := worded(p, past); len(all) != 1 || all[0].Type != model.NoticeFailed {
		t.Errorf("the messages are %+v", all)
	}
	now.Runs = past.Runs
	if one, other := worded(p, past), dueNotices(ledger.Picture{Runs: []*model.Upgrade{past}, Members: p.Members}, nil); one[0].ID != other[0].ID {
		t.Error("the ID changed when the run entered the history")
	}
}

// A finished upgrade may need an operator several times, each time for a different reason.
func TestWaiting_NewIDPerReason(t *testing.T) {
	u := sample.Done(sample.Rollout(), "n1", "n2", "n3")
	u.Phase, u.Since, u.Options.Hold, u.Archive.Migrations = model.PhaseFinished, "2026-12-22T00:01:00Z", true, sample.Bringing("").Archive.Migrations
	started(u)
	pausedAt := func(at string) *model.Job {
		j := sample.Holding(sample.JobAt(sample.Form, model.JobRunning, 1, 2))
		j.Migration.Paused, j.Log = rollout.StalledBy+"no progress for 2m", []string{at + " paused automatically: no progress for 2m", at + " n1: ended"}
		return &j
	}
	seen := map[string]string{}
	for _, c := range []struct {
		name     string
		on       []string // members on the new version
		job      *model.Job
		migrated []string
	}{
		{"a member has not followed", []string{"n1", "n2"}, nil, nil},
		{"a migration was paused", []string{"n1", "n2", "n3"}, pausedAt("2026-12-22T01:00:00Z"), nil},
		{"it was paused again", []string{"n1", "n2", "n3"}, pausedAt("2026-12-22T02:00:00Z"), nil},
		{"it can be completed", []string{"n1", "n2", "n3"}, nil, []string{sample.Form, sample.Index}},
	} {
		u.Migrated = c.migrated
		u.Job = ""
		if c.job != nil {
			u.Job = c.job.ID
		}
		for _, n := range worded(ledger.Picture{Runs: sample.Runs(u), Members: sample.Upgraded(c.on...), Jobs: sample.Jobs(u, c.job)}, nil) {
			if n.Type != model.NoticeWaiting {
				continue
			}
			if before, some := seen[n.ID]; some {
				t.Errorf("%s: same ID as for %q", c.name, before)
			}
			seen[n.ID] = c.name
		}
	}
	if len(seen) != 4 {
		t.Errorf("the messages are %q", seen)
	}
}

func TestWaiting_SameIDDuringCatchUp(t *testing.T) {
	u := sample.At(sample.Done(sample.Rollout(), "n1", "n2"), model.StepExcluded, "n3")
	u.Phase, u.Since, u.Member("n3").Boot = model.PhaseFinished, "2026-12-22T00:01:00Z", "n3-boot1"
	started(u)
	p := ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Upgraded("n1", "n2")}
	out := waiting(p, p.Default())
	m := p.Members["n3"]
	m.Boot = "n3-boot2"
	p.Members["n3"] = m
	if back := waiting(p, p.Default()); len(out) != 1 || len(back) != 1 || back[0].ID != out[0].ID {
		t.Errorf("%+v\n%+v", out, back)
	}
}

func TestDueNotices_CauseOfRollback(t *testing.T) {
	u := sample.Rollout()
	u.Phase, u.Back = model.PhaseFailed, model.BackDone
	started(u)
	u.Transcript = append(u.Transcript, "T rolling back to 1.0.0: n3: not verified within 1h")
	all := worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}, nil)
	if len(all) != 1 || !strings.Contains(all[0].Text, "\nCause: n3: not verified within 1h\n") {
		t.Errorf("the messages are %+v", all)
	}
}

func TestDueNotices_RolledBackOrFailedType(t *testing.T) {
	for _, c := range []struct{ name, asked, back, want string }{
		{"requested", "alice", model.BackDone, "upgrade.rolled-back"},
		{"requested, and it failed", "alice", model.BackFailed, "upgrade.failed"},
		{"automatic", "", model.BackDone, "upgrade.failed"},
	} {
		u := sample.Rollout()
		u.Phase, u.Asked, u.Back = model.PhaseFailed, c.asked, c.back
		started(u)
		p := ledger.Picture{Runs: []*model.Upgrade{u}, Members: sample.Members()}
		all := worded(p, nil)
		if len(all) != 1 || all[0].Type != c.want || !slices.Contains(model.NoticeTypes(), c.want) {
			t.Errorf("%s: %+v, want one %s", c.name, all, c.want)
		} else if released := newNotice(p, u, "upgrade.failed", string(all[0].About.Outcome)); all[0].ID != released.ID {
			t.Errorf("%s: the id differs from the one that a released leader records", c.name)
		}
	}
}
