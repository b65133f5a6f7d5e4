package upgrader

import (
	"context"
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// briefFindings returns n1's preflight findings in short form, without those that depend on the test host.
// change edits the picture first.
func (c *fleet) briefFindings(o model.Options, change func(*ledger.Picture)) (short []string) {
	c.t.Helper()
	p := c.look("n1")
	change(&p)
	found, err := c.members["n1"].up.Checker.Members(c.t.Context(), p, p.Default(), o)
	c.do(err)
	for _, f := range found {
		if f.Name != preflight.ClockSync && f.Name != preflight.DiskLatency {
			short = append(short, fmt.Sprintf("%s %s %s", f.Severity, f.Name, f.Member))
		}
	}
	return short
}

// tryStart returns the ignored findings and the refusal for a start with these options.
func (c *fleet) tryStart(id string, p ledger.Picture, o model.Options) (accepted []model.Finding, err error) {
	c.t.Helper()
	_, found, err := c.members[id].up.Checker.Obstacles(c.t.Context(), p, p.Default(), control.StartRequest{Options: o}, control.Quickly)
	c.do(err)
	for _, f := range found {
		if f.Ignored {
			accepted = append(accepted, f)
		}
	}
	return accepted, preflight.Refuse(found)
}

func TestPreflight_Findings(t *testing.T) {
	change := func(id string, do func(*model.Member)) func(*ledger.Picture) {
		return func(p *ledger.Picture) {
			m := p.Members[id]
			do(&m)
			p.Members[id] = m
		}
	}
	rules := func(r model.Rules) func(*ledger.Picture) {
		return func(p *ledger.Picture) { p.Default().Archive.Rules = &r }
	}
	release := func(r model.Upgrade) func(*ledger.Picture) { return func(p *ledger.Picture) { p.Release = &r } }
	mke := model.Rules{Companions: map[string]string{"mke": ">= 3.4"}}
	for _, one := range []struct {
		name   string
		o      model.Options
		change func(*ledger.Picture)
		want   []string
	}{
		{"nothing", model.Options{}, func(*ledger.Picture) {}, nil},
		{"a companion", model.Options{}, rules(mke), []string{"soft companion "}},
		{"a setting", model.Options{}, rules(model.Rules{Settings: map[string]string{"a": "b"}}), []string{"soft setting "}},
		{"an issue", model.Options{}, change("n2", func(m *model.Member) { m.Issues = []string{"odd"} }), []string{"soft issues name-of-n2"}},
		{"a version", model.Options{}, change("n2", func(m *model.Member) { m.Version, m.Image = "0.1.0", "sha256:old" }), []string{"hard version name-of-n2"}},
		{"an excluded member's version", model.Options{Exclude: []string{"n2"}}, change("n2", func(m *model.Member) { m.Version, m.Image = "0.1.0", "sha256:old" }), nil},
		{"previous upgrade not completed", model.Options{}, release(model.Upgrade{Archive: model.Archive{Version: "1.0.9"}}), []string{"hard pending "}},
		{"previous upgrade completed", model.Options{}, release(model.Upgrade{Completed: true}), nil},
		{"previous upgrade to the same version", model.Options{}, release(model.Upgrade{Archive: model.Archive{Version: "1.1.0"}}), nil},
		{"nothing staged", model.Options{}, func(p *ledger.Picture) { p.Runs = nil }, []string{"hard prerequisites name-of-n1", "hard prerequisites name-of-n2"}},
	} {
		c := newFleet(t, "", "n1", "n2")
		if diff := cmp.Diff(one.want, c.briefFindings(one.o, one.change)); diff != "" {
			t.Errorf("%s: %s", one.name, diff)
		}
	}
}

func TestPreflight_CompanionMatches(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.done(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: model.CompanionsProfile, Params: map[string]any{"mke": "3.5.0"}}})
	want := func(p *ledger.Picture) {
		p.Default().Archive.Rules = &model.Rules{Companions: map[string]string{"mke": ">= 3.4, < 3.6"}}
	}
	if found := c.briefFindings(model.Options{}, want); found != nil {
		t.Errorf("found %v", found)
	}
}

// behindBy makes a member's clock lag by d.
func (c *fleet) behindBy(id string, d time.Duration) {
	c.members[id].answers["/upgrade/preflight"] = func(context.Context, json.RawMessage) (any, error) {
		now := time.Now().Add(-d)
		return control.PreflightAnswer{Heard: now, Said: now}, nil
	}
}

func TestStart_SoftFindings(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	c.behindBy("n2", time.Hour)
	p := c.look("n1")
	_, err := c.tryStart("n1", p, model.Options{})
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "name-of-n2: its clock is behind the other members' clocks (1h0m0s, the limit is 500ms)") ||
		!strings.Contains(err.Error(), "accept it with --ignore clock-offset") {
		t.Errorf("got error %v", err)
	}
	accepted, err := c.tryStart("n1", p, model.Options{Ignore: []string{preflight.ClockOffset}})
	if err != nil || len(accepted) != 1 || !accepted[0].Ignored {
		t.Errorf("accepted %+v, %v", accepted, err)
	}
	const note = "; accepted by admin: clock-offset (name-of-n2: its clock is behind the other members' clocks, 1h0m0s)"
	if got := control.AcceptedFindings("admin", accepted); got != note {
		t.Errorf("noted %q", got)
	}
}

func TestStart_MemberDown(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.members["n2"].down = true
	p := c.look("n1")
	_, err := c.tryStart("n1", p, model.Options{Ignore: []string{preflight.Unreachable}})
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "name-of-n2: does not answer on") || !strings.Contains(err.Error(), "--await 30m") {
		t.Errorf("got error %v", err)
	}
	if _, err := c.tryStart("n1", p, model.Options{Await: time.Minute}); err != nil {
		t.Error(err)
	}
}

// The suggested options must be enough for a start. With three voters, excluding one also needs --ignore
// quorum.
func TestStart_ExcludeAdvice(t *testing.T) {
	for _, one := range []struct {
		ids  []string
		want string
	}{
		{[]string{"n1", "n2", "n3"}, "--exclude name-of-n2 --ignore quorum "},
		{[]string{"n1", "n2", "n3", "n4", "n5"}, "--exclude name-of-n2, "},
	} {
		c := newFleet(t, "", one.ids...)
		c.members["n2"].down = true
		if _, err := c.tryStart("n1", c.look("n1"), model.Options{}); err == nil || !strings.Contains(err.Error(), one.want) {
			t.Errorf("%d members: %v", len(one.ids), err)
		}
	}
}

func TestPreflight_BackupRule(t *testing.T) {
	stale := func(c *fleet) {
		c.done(fsm.OpBackupMade, fsm.BackupMade{Backup: model.Backup{Name: "b", Made: time.Now().Add(-48 * time.Hour).Format(time.RFC3339Nano)}})
	}
	scheduled := func(c *fleet) {
		stale(c)
		c.done(fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: model.BackupSchedule{Every: "1d", Keep: 1}})
		c.done(fsm.OpBackupAttempt, fsm.BackupAttempt{Backup: &model.Backup{Name: "s", Made: time.Now().Format(time.RFC3339)}})
	}
	none := func(*fleet) {}
	for _, one := range []struct {
		name    string
		before  func(*fleet)
		most    time.Duration
		version string
		option  string
		want    []string
	}{
		{"too old", stale, time.Hour, "1.1.0", "", []string{"soft backup "}},
		{"recent enough", stale, 72 * time.Hour, "1.1.0", "", nil},
		{"a scheduled one counts", scheduled, time.Hour, "1.1.0", "", nil},
		{"no backup, minor upgrade", none, 0, "1.1.0", "", nil},
		{"no backup, minor upgrade, backup disabled", none, 0, "1.1.0", model.BackupNone, []string{"advice backup "}},
		{"no backup, patch", none, 0, "1.0.7", model.BackupNone, nil},
		{"no backup, patch that requires one", none, time.Hour, "1.0.7", "", []string{"soft backup "}},
	} {
		c := newFleet(t, "", "n1")
		one.before(c)
		got := c.briefFindings(model.Options{Backup: one.option}, func(p *ledger.Picture) {
			p.Default().Archive.Version, p.Default().Archive.Rules = one.version, &model.Rules{Backup: one.most}
		})
		if diff := cmp.Diff(one.want, got); diff != "" {
			t.Errorf("%s: %s", one.name, diff)
		}
	}
}

func TestNeeds_CountsSpaceForPackage(t *testing.T) {
	c := newFleet(t, "", "n1")
	u := c.members["n1"].up
	without, with := u.Daemon.Needs(control.PreflightQuestion{}), u.Daemon.Needs(control.PreflightQuestion{Archive: "elsewhere", Size: 8 << 20, Disk: 1 << 20, Memory: 5})
	if with.Room-without.Room != 10<<20 || with.Memory != 5 || without.Room == 0 {
		t.Errorf("%+v and %+v", without, with)
	}
}

func TestStage_SameDiskCheckAsStart(t *testing.T) {
	c := newFleet(t, "", "n1")
	p := c.look("n1")
	p.Default().Archive.Rules = &model.Rules{Disk: 1 << 60}
	p.Default().Archive.Images = nil // otherwise it already runs the target
	u := c.members["n1"].up
	found, err := u.Checker.Members(t.Context(), p, p.Default(), model.Options{})
	c.do(err)
	measured := regexp.MustCompile(`\([0-9]+ MiB, `) // free space varies between calls
	same := func(text string) string { return measured.ReplaceAllString(text, "(N MiB, ") }
	got, started := u.Daemon.SpaceRefusals(p.Default().Archive), same(strings.Join(preflight.Refusals(found), "\n"))
	if len(got) != 1 || !strings.Contains(started, "name-of-n1: "+same(got[0])) || !strings.HasPrefix(got[0], "not enough free disk space") {
		t.Errorf("a stage says %q, a start %q", got, started)
	}
	refusal := u.Checker.CanTake(t.Context(), p, p.Default().Archive)
	if model.KindOf(refusal) != model.Refused || !strings.Contains(same(refusal.Error()), same(got[0])) {
		t.Errorf("CanTake returned %v", refusal)
	}
}

func TestStart_MemberCannotAppend(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.unable = map[string]string{"n2": "cannot append to its log"}
	_, err := c.tryStart("n1", c.look("n1"), model.Options{})
	if model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "name-of-n2: ") || !strings.Contains(err.Error(), "it cannot append to its log") {
		t.Errorf("got error %v", err)
	}
}

// The start is refused, because an upgrade of members whose records differ would fail after its first
// turn.
func TestStart_RecordsDiffer(t *testing.T) {
	for altered, want := range map[string]string{
		"n2":    "name-of-n2: its records differ from those of the majority: make an empty file named resync",
		"n1 n2": "the members' records differ, and no majority agrees: name-of-n1 against name-of-n2 against name-of-n3: decide which records are right",
	} {
		c := newFleet(t, "", "n1", "n2", "n3")
		for id := range strings.FieldsSeq(altered) {
			c.corrupt(id)
		}
		u := c.members["n1"].up
		r, err := u.Checker.Report(t.Context(), nil)
		c.do(err)
		if found := r.Refusals(); r.OK || len(found) != 1 || !strings.HasPrefix(found[0].String(), want) {
			t.Errorf("the check finds %v", found)
		}
		if err := u.Control.Start(t.Context(), nil, "admin"); err == nil || !strings.HasPrefix(err.Error(), want) {
			t.Errorf("the start ends with %v", err)
		}
	}
}
