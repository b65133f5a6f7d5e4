package view

import (
	"reflect"
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

// failedPatch has failed on n2 after it has changed libpq5 and jq. change edits that host's work.
func failedPatch(reason string, change func(*model.HostWork)) Run {
	libpq := model.PackageChange{Name: "libpq5", From: "1", To: "2"}
	work := model.HostWork{Packages: []model.PackageChange{libpq, {Name: "jq", From: "1", To: "2"}}, After: model.Boot{ID: "b"},
		Undo: &model.HostUndo{}, Blame: &model.Blame{Packages: []model.PackageChange{libpq}, Why: "patroni loads it"}}
	change(&work)
	return Run{Status: "failed", Outcome: model.OutcomeFailed, NeedsOperator: true, Hosts: &model.HostRun{Patch: true},
		FinalState: "n2: " + reason,
		Nodes:      []Node{{Name: "n1", Step: "waiting"}, {Name: "n2", Step: "failed", Reason: reason, Host: &work}}}
}

func undone(w *model.HostWork) {
	w.Undo = &model.HostUndo{Result: model.Undone, Reverted: []string{"libpq5"}}
}

func TestSummarize_FailedPatch(t *testing.T) {
	const ill = "patroni is not healthy: it has failed"
	for _, c := range []struct {
		name, reason string
		change       func(*model.HostWork)
		want         []string
	}{
		{"undone", ill, undone, []string{"The update of libpq5 broke patroni on n2, and was undone. No other host was changed.\n",
			"n2 needs no repair", "n2: failed: 1 update undone; still installed: jq 1 -> 2; healthy again"}},
		{"several suspects", ill, func(w *model.HostWork) { undone(w); w.Blame = nil }, []string{"The patch broke patroni on n2"}},
		{"no suspect", ill, func(w *model.HostWork) { undone(w); w.Blame = &model.Blame{} }, []string{"The patch failed on n2, and was undone."}},
		{"the undo fails", ill + "; the undo has failed: dpkg is locked", func(w *model.HostWork) { w.Undo.Result = model.UndoFailed },
			[]string{"The patch failed on n2, and so did its undo.", "Repair n2", "the undo has failed: dpkg is locked"}},
		{"the suspect stays", ill, func(w *model.HostWork) {
			w.Undo.Stays = []model.Staying{{Packages: []string{"libpq5"}, Why: "a new series"}}
		},
			[]string{"The patch failed on n2, and was not undone.", "no undo of libpq5 (a new series)", "still installed: libpq5 1 -> 2, jq 1 -> 2"}},
		{"in the bake", "during the bake: " + ill, func(*model.HostWork) {}, []string{"The patch failed in its bake on n2, and was not undone."}},
		{"given up", "given up by eve", func(w *model.HostWork) { w.Stage = model.HostRebooting },
			[]string{"n2 did not return from a reboot", "the console of n2", "theseus system ha remove n2"}},
		{"given up, and back", "given up by eve", func(w *model.HostWork) { w.Stage = model.HostRebooting; w.Repaired = true },
			[]string{"n2 did not return from a reboot", "n2 is back now, and healthy"}},
		{"unchanged", "apt is locked", func(w *model.HostWork) { w.Packages = nil }, []string{"failed on n2 without changing a package"}},
	} {
		text := Summarize(failedPatch(c.reason, c.change)).Text()
		for _, want := range c.want {
			if strings.Count(text, want) != 1 {
				t.Errorf("%s: want %q once in:\n%s", c.name, want, text)
			}
		}
	}
}

func TestSummarize_EachUpdateHasItsReason(t *testing.T) {
	work := model.HostWork{Packages: []model.PackageChange{{Name: "bash"}}, After: model.Boot{ID: "b"},
		LeftOut: []string{"libssl3", "openssl", "jq", "zstd", "vim"}, Withheld: []string{"libssl3", "openssl", "jq"},
		Sources: map[string]string{"libssl3": "openssl"}}
	r := Run{Status: "finished", Hosts: &model.HostRun{Patch: true}, Omitted: []string{"n2"},
		Nodes: []Node{{Name: "n1", Step: "done", Host: &work, KeptBack: map[string]string{"zstd": "held"}}},
		Withheld: []model.Withheld{
			{PackageVersion: model.PackageVersion{Package: "libssl3", Source: "openssl"}, Run: "r", Reason: `failed on n1: nginx has failed; the log of nginx ends with "x`},
			{PackageVersion: model.PackageVersion{Package: "jq", Source: "jq"}, By: "eve", Reason: "it is slow"}}}
	want := `Patched 1 of 2 hosts: 1 update installed, 4 updates (5 packages) left out.
Needs you: no
n1: done: 1 update installed
n2: left out of this run
Left out: libssl3, openssl on n1 (withheld after an earlier run failed on n1: nginx has failed)
Left out: jq on n1 (withheld by eve: it is slow)
Left out: zstd on n1 (the host holds it with apt-mark)
Left out: vim on n1 (the host kept it back; ` + "`theseus host updates`" + ` says why)`
	if got := Summarize(r).Text(); got != want {
		t.Errorf("got:\n%s", got)
	}
}

func TestSummarize_LongNames(t *testing.T) {
	long := strings.Repeat("ü", 63)
	patch := failedPatch(long+" is not healthy", undone)
	patch.Nodes[1].Name = long
	all := []Run{patch, {Status: "failed", Service: long, To: long}, {Status: "finished", FinalState: long + long}, {Status: "staged", To: long}}
	for _, kind := range []CauseKind{CauseLost, CausePaused, CauseBake, CauseFirstDown, CauseFirstIll, CauseApproval, CauseBlackout,
		CauseAlerts, CauseMigration, CauseWayBack, "of a later release"} {
		all = append(all, Run{Status: "working", Service: long, To: "1", Causes: []Cause{{Kind: kind, Hosts: []string{long}, Name: long}}})
	}
	for _, r := range all {
		if headline := Summarize(r).Headline; headline == "" || len(headline) > HeadlineLimit {
			t.Errorf("the headline of %+v is %q", r, headline)
		}
	}
}

func TestServicesText(t *testing.T) {
	n1, n2, n3 := []string{"n1"}, []string{"n2"}, []string{"n3"}
	both := []string{"n1", "n2"}
	for _, c := range []struct {
		health []Health
		want   string
	}{
		{nil, ""},
		{[]Health{{Service: "a", Healthy: both}}, "served: a is healthy on all 2 hosts, as last reported"},
		{[]Health{{Service: "a", Healthy: both, Unknown: n3}},
			"served by the other hosts: a is healthy on n1 and n2, as last reported; the state of n3 is unknown"},
		{[]Health{{Service: "a", Healthy: n1, Unknown: n2}},
			"may be affected: a is healthy on n1, as last reported; the state of n2 is unknown"},
		{[]Health{{Service: "a", Healthy: both}, {Service: "b", Unknown: n3}},
			"may be affected: a is healthy on all 2 hosts, as last reported; the state of n3 is unknown"},
		{[]Health{{Service: "a", Healthy: both}, {Service: "b", Healthy: n3}, {Service: "c", Healthy: both}},
			"served: a and c are healthy on all 2 hosts; b is healthy on the only host, as last reported"},
		{[]Health{{Service: "a", Unknown: both}}, "may be affected: the state of n1 and n2 is unknown"},
		{[]Health{{Service: "a", Healthy: both, Unhealthy: n3}}, "may be affected: a is not healthy on n3, as last reported"},
		{[]Health{{Service: "a", Unhealthy: both}, {Service: "b", Healthy: both}}, "affected: a is healthy on no host, as last reported"},
	} {
		if got := servicesText(c.health); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}

func TestSummarize_AfterTheEnd(t *testing.T) {
	undo := Run{ID: "u", Status: "failed", Hosts: &model.HostRun{Patch: true, Undo: true}, Nodes: []Node{{Name: "n1", Step: "waiting"}}}
	undo.Withheld = []model.Withheld{{Run: "u"}, {Run: "u"}, {Run: "earlier"}, {By: "eve"}}
	past := failedPatch("it has failed", func(*model.HostWork) {})
	past.Past = true
	undoable := failedPatch("it has failed", func(*model.HostWork) {})
	undoable.ID = "p"
	undoable.WaitingFor = &WaitingFor{Options: []spec.Choice{spec.Offer("theseus run undo p", "")}}
	down := Run{Status: "finished", Hosts: &model.HostRun{Patch: true}, Health: []Health{{Service: "a", Unhealthy: []string{"n1"}}}}
	down.NeedsOperator = true
	for want, r := range map[string]Run{
		"this undo has withheld 2 versions from later patches": undo,
		"the hosts are shown as they were at the run's end":    past,
		"Next: Undo the patch; or repair n2":                   undoable,
		"Needs you: yes\nNext: Check a now":                    down,
	} {
		if got := Summarize(r).Text(); !strings.Contains(got, want) {
			t.Errorf("want %q in:\n%s", want, got)
		}
	}
}

func TestProbesText_NamesMembersWithoutResults(t *testing.T) {
	r := Run{Nodes: []Node{{Name: "n1", Impact: &Impact{Probes: 6, Failed: 1}}, {Name: "n2"}}}
	const want = "Theseus's own API answered 5 of 6 test requests during the upgrade, not counting n2"
	if s := Summarize(r); s.Probes != want || s.Clients != "" { // the dashboard shows Clients, and its own count
		t.Errorf("got %q and %q", s.Clients, s.Probes)
	}
}

// The client's released structs are filled from the view's JSON, so the view must keep each of their fields.
func TestRun_FillsClient(t *testing.T) {
	for released, view := range map[reflect.Type]reflect.Type{
		reflect.TypeFor[client.Upgrade]():    reflect.TypeFor[Run](),
		reflect.TypeFor[client.Node]():       reflect.TypeFor[Node](),
		reflect.TypeFor[client.WaitingFor](): reflect.TypeFor[WaitingFor](),
	} {
		kinds := jsonKinds(view)
		for name, kind := range jsonKinds(released) {
			if name != "-" && kinds[name] != kind {
				t.Errorf("%s has the %s %q, which %s lacks", released, kind, name, view)
			}
		}
	}
}

func jsonKinds(of reflect.Type) map[string]reflect.Kind {
	kinds := map[string]reflect.Kind{}
	for field := range of.Fields() {
		name, _, _ := strings.Cut(field.Tag.Get("json"), ",")
		kinds[name] = field.Type.Kind()
	}
	return kinds
}
