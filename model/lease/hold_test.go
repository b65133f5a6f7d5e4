package lease

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"
	"unicode"

	"github.com/theseusd/theseus/model"
)

var (
	now    = time.Date(2030, 1, 1, 0, 0, 0, 0, time.UTC)
	estate = Estate{Members: map[string]model.Member{"1": {ID: "1", Name: "n1"}, "2": {ID: "2", Name: "n2"}}}
)

func minute(n int) string { return model.Stamp(now.Add(time.Duration(n) * time.Minute)) }

// baking returns a patch in which n1 bakes, and n2 waits.
func baking() *model.Upgrade {
	return &model.Upgrade{Phase: model.PhaseRolling, Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
		Options: model.Options{First: []string{"1"}},
		Members: []model.Progress{{ID: "1", Step: model.StepDone, Attempt: 1, Since: minute(2)}, {ID: "2", Step: model.StepWaiting}}}
}

func causeOf(r HoldRecord, up *model.Upgrade) (causes model.WaitCause) {
	for _, h := range r.Of(up, estate, now) {
		causes += h.Cause
	}
	return causes
}

func TestOf_Blackout(t *testing.T) {
	for name, c := range map[string]struct {
		change func(*Blackout, *model.Upgrade)
		holds  bool
	}{
		"in a bake":         {func(*Blackout, *model.Upgrade) {}, true},
		"on the first host": {func(b *Blackout, _ *model.Upgrade) { b.On = "n1" }, false},
		"a name is gone":    {func(b *Blackout, _ *model.Upgrade) { b.On = "n9,n2" }, true},
		"ended":             {func(b *Blackout, _ *model.Upgrade) { b.Until = "2030-01-01T01:00:00+01:00" }, false},
		"planned":           {func(b *Blackout, _ *model.Upgrade) { b.From = "2030-01-01T00:00:01Z" }, false},
		"ignored":           {func(_ *Blackout, up *model.Upgrade) { up.Options.Ignore = []string{"blackout"} }, false},
		"an undo":           {func(_ *Blackout, up *model.Upgrade) { up.Archive.Hosts.Undo = true }, false},
		"an open turn":      {func(_ *Blackout, up *model.Upgrade) { up.Members[1].Step = model.StepClaimed }, false},
		"a begun upgrade":   {func(_ *Blackout, up *model.Upgrade) { up.Archive.Hosts = nil }, false},
		"a new upgrade":     {func(_ *Blackout, up *model.Upgrade) { *up = model.Upgrade{Members: up.Members[1:]} }, true},
	} {
		b, up := Blackout{Blackout: model.Blackout{From: "2030-01-01T00:00:00Z", Until: "2030-02-01T00:00:00Z"}}, baking()
		c.change(&b, up)
		if got := causeOf(HoldRecord{Blackouts: []Blackout{b}}, up); (got != "") != c.holds {
			t.Errorf("%s: got %q", name, got)
		}
	}
}

// A second start passes a blackout only to end a mix of versions.
func TestOf_BlackoutOnSecondStart(t *testing.T) {
	r := HoldRecord{Blackouts: []Blackout{{Blackout: model.Blackout{From: minute(0), Until: minute(9)}}}}
	for name, archive := range map[string]model.Archive{
		"theseusd": {Images: map[string]string{"linux/amd64": "new"}},
		"service":  {Service: "web", Services: []model.ServiceBuild{{Name: "web", Image: "new"}}},
	} {
		for _, c := range []struct {
			image   string // on n1, which had a turn in the first start
			attempt int
			holds   bool
		}{{"old", 1, true}, {"new", 1, false}, {"old", 2, false}} {
			e := Estate{Members: map[string]model.Member{"1": {Platform: "linux/amd64", Image: c.image,
				Services: []model.Instance{{Service: "web", Image: c.image}}}}}
			up := &model.Upgrade{Archive: archive, Members: []model.Progress{
				{ID: "1", Service: archive.Service, Step: model.StepWaiting, Attempt: c.attempt, Before: 1},
				{ID: "2", Service: archive.Service, Step: model.StepWaiting}}}
			if got := r.Of(up, e, now); (len(got) > 0) != c.holds {
				t.Errorf("%s, %+v: got %+v", name, c, got)
			}
		}
	}
}

// Each character is a minute's answer: a series, in capitals during a turn; none; or an error. The bake begins with the third.
func TestOf_Alerts(t *testing.T) {
	for answers, want := range map[string]model.WaitCause{
		"..a": model.WaitAlert, "..aa.": "", "..a.b.": "", "a.a.": "", "..A.a.": "", "..a?a.": "",
		".Aaa.a.": "", ".Aaaa.a.": model.WaitAlertRepeated,
		"..a.a.": model.WaitAlertRepeated, "..a.A.a": model.WaitAlertRepeated, "..?": model.WaitAlertsUnknown,
	} {
		s := AlertSource{AlertSource: model.AlertSource{Name: "shop", On: "n1"}}
		for i, c := range answers {
			a := AlertAnswer{At: minute(i), Baking: true, Disturbed: unicode.IsUpper(c)}
			if unicode.IsLetter(c) {
				a.Series = []string{string(unicode.ToLower(c))}
			} else if c == '?' {
				a.Error = "refused"
			}
			s.Seen = s.Seen.After(a)
		}
		r, up := HoldRecord{Sources: []AlertSource{s}}, baking()
		if got := causeOf(r, up); got != want {
			t.Errorf("%s: got %q, want %q", answers, got, want)
		}
		if causeOf(r.ForLeader("next"), up) == "" {
			t.Errorf("%s: a new leader trusts an old answer", answers)
		}
		up.Options.Alerts = AcceptedAlerts(up.Options, r.Of(up, estate, now))
		if got := causeOf(r, up); got != "" {
			t.Errorf("%s: once accepted, got %q", answers, got)
		}
	}
}

func TestAfter_Bounded(t *testing.T) {
	var s AlertsSeen
	for round := range 5 {
		a := AlertAnswer{At: "1", Baking: true}
		for i := range 1000 {
			a.Series = append(a.Series, fmt.Sprint(round, i, strings.Repeat("x", 1000)))
		}
		s = s.After(a)
	}
	if raw, _ := json.Marshal(s); len(s.Firing()) != SeriesLimit || len(raw) > 20<<10 {
		t.Errorf("%d series fire, in %d bytes", len(s.Firing()), len(raw))
	}
}
