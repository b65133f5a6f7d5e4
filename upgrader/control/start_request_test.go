package control

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
)

func TestRunOptions(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	defaults := StartRequest{Options: model.Options{Deadline: time.Hour, Probation: 10 * time.Second, Soak: 30 * time.Minute}}
	with := func(change func(*StartRequest)) StartRequest {
		o := defaults
		change(&o)
		return o
	}
	for _, c := range []struct {
		body string
		want StartRequest
		kind model.Kind
	}{
		{"", defaults, ""},
		{" \n", defaults, ""},
		{"{}", defaults, ""},
		{`{"deadline":"2h","probation":"0s"}`, with(func(o *StartRequest) { o.Options.Deadline, o.Options.Probation = 2*time.Hour, 0 }), ""},
		{`{"onFailure":"halt","mode":"complete","hold":false,"ignore":[],"force":false,"at":null,"window":null}`, defaults, ""},
		{`{"exclude":[]}`, with(func(o *StartRequest) { o.Exclude = []string{} }), ""},
		{`{"exclude":["n3"]}`, with(func(o *StartRequest) { o.Exclude = []string{"n3"} }), ""},
		{`{"at":"2026-11-21T23:00:00+01:00"}`, with(func(o *StartRequest) { o.At = now.Add(10 * time.Hour) }), ""},
		{`{"at":"2026-11-21T12:00:00.5Z"}`, with(func(o *StartRequest) { o.At = now.Add(time.Second / 2) }), ""},
		{`{"at":"2026-12-21T12:00:00Z"}`, with(func(o *StartRequest) { o.At = now.Add(maxScheduleAhead) }), ""},
		{`{"at":"2026-11-21T11:59:00Z"}`, defaults, ""}, // a time that has just passed means now
		{`{"at":"2026-11-21T11:58:59Z"}`, defaults, model.Refused},
		{`{"at":"1999-01-01T00:00:00Z"}`, defaults, model.Refused},
		{`{"at":""}`, defaults, model.Malformed},
		{`{"window":""}`, defaults, model.Malformed},
		{`{"mode":""}`, defaults, model.Malformed},
		{`{"hold":true,"hold":false}`, defaults, model.Malformed},
		{`{"hold":true,"HOLD":false}`, defaults, model.Malformed},
		{`{"window":"Sat 22:00-04:00 UTC"}`, with(func(o *StartRequest) { o.Options.Window = "Sat 22:00-04:00 UTC" }), ""},
		{`{"deadline":"soon"}`, defaults, model.Malformed},
		{`{"deadline":"0s"}`, defaults, model.Malformed},
		{`{"probation":"-1s"}`, defaults, model.Malformed},
		{`{"probation":7}`, defaults, model.Malformed},
		{`{"at":"22:00"}`, defaults, model.Malformed},
		{`{"at":"2026-11-21T22:00:00"}`, defaults, model.Malformed},
		{`{"at":"2026-12-21T12:00:01Z"}`, defaults, model.Refused},
		{`{"window":"at night"}`, defaults, model.Malformed},
		{`{"exclude":"n3"}`, defaults, model.Malformed},
		{`{"speed":"fast"}`, defaults, model.Malformed},
		{`{} {}`, defaults, model.Malformed},
		{`{"hold":true,"hold":false}`, defaults, model.Malformed},
		{`[]`, defaults, model.Malformed},
		{`{"hold":true,"holdAfter":2}`, with(func(o *StartRequest) { o.Options.Hold, o.Options.HoldAfter, o.Options.Soak = true, 2, 0 }), ""},
		{`{"force":true}`, with(func(o *StartRequest) { o.Options.Force = true }), ""},
		{`{"onFailure":"rollback"}`, with(func(o *StartRequest) { o.Options.OnFailure = "rollback" }), ""},
		{`{"ignore":["quorum"]}`, with(func(o *StartRequest) { o.Options.Ignore = []string{"quorum"} }), ""},
		{`{"await":"30m"}`, with(func(o *StartRequest) { o.Options.Await = 30 * time.Minute }), ""},
		{`{"await":"-1s"}`, defaults, model.Malformed},
		{`{"holdAfter":-1}`, defaults, model.Malformed},
		{`{"onFailure":"explode"}`, defaults, model.Malformed},
		{`{"ignore":["disk"]}`, defaults, model.Refused},
		{`{"mode":"background","throttle":500}`, with(func(o *StartRequest) { o.Options.Mode, o.Options.Throttle, o.Options.Soak = "background", 500, 0 }), ""},
		{`{"soak":"0"}`, with(func(o *StartRequest) { o.Options.Soak = 0 }), ""},
		{`{"soak":"30m"}`, defaults, ""},
		{`{"soak":"1h","hold":false}`, with(func(o *StartRequest) { o.Options.Soak = time.Hour }), ""},
		{`{"soak":"-1s"}`, defaults, model.Malformed},
		{`{"soak":"169h"}`, defaults, model.Malformed},
		{`{"soak":"1h","hold":true}`, defaults, model.Malformed},
		{`{"soak":"0s","hold":true}`, defaults, model.Malformed},
		{`{"soak":"1h","mode":"background"}`, defaults, model.Malformed},
		{`{"mode":"slowly"}`, defaults, model.Malformed},
		{`{"throttle":-1}`, defaults, model.Malformed},
	} {
		got, err := ParseStart([]byte(c.body), now)
		got.givenNames = nil
		if model.KindOf(err) != c.kind || err == nil && !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %+v and %v, want %+v and kind %q", c.body, got, err, c.want, c.kind)
		}
	}
}

// fourMembers returns a cluster of three voters and an observer.
func fourMembers(before ...string) ledger.Picture {
	p := ledger.Picture{Runs: []*model.Upgrade{{Options: model.Options{Exclude: before}}}, Members: map[string]model.Member{}}
	for _, n := range []string{"1", "2", "3", "4"} {
		p.Members["id"+n] = model.Member{ID: "id" + n, Name: "n" + n, Observer: n == "4"}
	}
	return p
}

func TestExclude_MustLeaveQuorum(t *testing.T) {
	voters := []string{"id1", "id2", "id3"}
	for _, c := range []struct {
		before, givenNames []string
		want               []string
		refusal            string
	}{
		{nil, nil, nil, ""},
		{nil, []string{"n3"}, []string{"id3"}, ""},
		{nil, []string{"id3", "n3"}, []string{"id3"}, ""},
		{nil, []string{"n4", "n2"}, []string{"id4", "id2"}, ""},
		{[]string{"id3", "gone"}, nil, []string{"id3"}, ""},
		{[]string{"id3"}, []string{}, nil, ""},
		{[]string{"id3"}, []string{"n2"}, []string{"id2"}, ""},
		{nil, []string{"n9"}, nil, `there is no member "n9"`},
		{nil, []string{"n2", "n3"}, nil, "without n2, n3, only 1 of 3 voters are left, but a quorum needs 2"},
		{nil, []string{"n1", "n2", "n3", "n4"}, nil, "0 of 3 voters"},
	} {
		p := fourMembers(c.before...)
		got, found := excluded(p, p.Default(), c.givenNames)
		err := preflight.Refuse(append(found, checkQuorum(p, p.Default(), voters, got)...))
		if c.refusal == "" {
			if err != nil || !slices.Equal(got, c.want) {
				t.Errorf("%v after %v: %v, %v, want %v", c.givenNames, c.before, got, err, c.want)
			}
			continue
		}
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%v: %v, want %q", c.givenNames, err, c.refusal)
		}
	}
}

func TestParse_StartTimeInPast(t *testing.T) {
	now := time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC)
	for at, want := range map[string]string{
		"2026-11-21T08:30:00Z": "was 3h30m ago", "2026-11-21T11:57:30Z": "was 2m ago", "2025-11-21T12:00:00Z": "was 365 days ago",
	} {
		if _, err := ParseStart([]byte(`{"at":"`+at+`"}`), now); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("at %s: %v", at, err)
		}
	}
}

func TestParse_IgnoreAcceptsOnlyKnownFindings(t *testing.T) {
	var o model.Options
	if err := (StartBody{Ignore: []string{"clock-offset", "quorum", "clock-offset"}}).parseIgnore(&o); err != nil || len(o.Ignore) != 2 {
		t.Errorf("%v, %v", o.Ignore, err)
	}
	for _, name := range []string{"disk", "trial", "all", ""} {
		err := StartBody{Ignore: []string{name}}.parseIgnore(&o)
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "valid names are alerts, backup, blackout, boot, check") {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func TestNote_MentionsForce(t *testing.T) {
	p := ledger.Picture{Runs: []*model.Upgrade{{}}}
	for _, forced := range []bool{false, true} {
		if note := FirstNote(p, p.Default(), model.Options{Force: forced}, "admin"); strings.Contains(note, "--force") != forced {
			t.Errorf("forced: %t, and it says %s", forced, note)
		}
	}
}

func TestNote_CountsPercentage(t *testing.T) {
	p := ledger.Picture{Runs: []*model.Upgrade{{}}, Members: map[string]model.Member{"a": {}, "b": {}, "c": {}, "d": {}, "e": {}, "f": {}}}
	o := model.Options{More: map[string]string{model.OptionMaxUnavailable: "25%"}}
	if note := FirstNote(p, p.Default(), o, "admin"); !strings.Contains(note, "max-unavailable 25% (1 of 6 members)") {
		t.Errorf("it says %s", note)
	}
}

func TestIgnore_SuggestsName(t *testing.T) {
	for name, want := range map[string]string{
		"unhelthy": "did you mean unhealthy?", "Failed_Update": "did you mean failed-update?", "weather": "ignored; valid names are",
	} {
		_, err := ParseStart([]byte(`{"ignore":["`+name+`"]}`), time.Now())
		if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v, want %q", name, err, want)
		}
	}
}

func TestExclude_NamesHosts(t *testing.T) {
	p := fourMembers()
	p.Default().Archive.Hosts = &model.HostRun{Patch: true}
	ids, found := excluded(p, p.Default(), []string{"n9", "n2", "n3"})
	text := fmt.Sprint(found, checkQuorum(p, p.Default(), []string{"id1", "id2", "id3"}, ids))
	for _, want := range []string{`there is no host "n9"`, "`theseus host list`", "exclude fewer hosts"} {
		if !strings.Contains(text, want) || strings.Contains(text, "member") {
			t.Errorf("got %s, want %q and no member", text, want)
		}
	}
}

func TestAgain_WorkingRunNamesRemedy(t *testing.T) {
	up := &model.Upgrade{ID: "r", Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}}
	for name, want := range map[string]string{"unapproved": "theseus run approve r", "quorum": "blackout, alerts, network"} {
		if _, err := RequestAgain(up, []byte(`{"ignore": ["`+name+`"]}`)); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
