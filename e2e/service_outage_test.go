package e2e

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// tillLab is three hosts with a lab.Till.
type tillLab struct {
	hostLab
	till lab.Till
	*tillReleases
}

// tillReleases is the state that the steps of a tillLab share.
type tillReleases struct {
	running lab.TillRelease // at the end of the last step
	built   int             // counts the packages
}

func newTillLab(t *testing.T, build lab.Build) tillLab {
	t.Helper()
	l := tillLab{hostLab: newBareHostLab(t, build), tillReleases: &tillReleases{running: lab.TillRelease{Schema: 1}}}
	l.till = must[lab.Till](t)(l.InstallTill(testContext(t)))
	l.awaitHealthy("till")
	l.clearEvents()
	return l
}

// release builds a package for the schema after the running one.
func (l tillLab) release(r lab.TillRelease) (_ lab.TillRelease, file string) {
	l.t.Helper()
	l.built++
	r.Schema, r.Patch = l.running.Schema+1, l.built
	return r, must[string](l.t)(l.till.Build(testContext(l.t), r))
}

const shipNow = " --yes --probation 1s --soak 0s"

// wantServing checks that all hosts end on a release, and that no rule was broken.
func (l tillLab) wantServing(r lab.TillRelease) {
	l.t.Helper()
	check(l.t, l.till.Judge())
	check(l.t, l.till.AwaitServing(testContext(l.t), r.Version()))
	check(l.t, l.till.Judge())
	l.running = r
}

// wantOrder checks the order of those events whose names are in want.
func (l tillLab) wantOrder(want string) {
	l.t.Helper()
	var got []string
	for _, e := range l.events() {
		if slices.Contains(strings.Fields(want), e.Name) {
			got = append(got, e.Name)
		}
	}
	if !slices.Equal(got, strings.Fields(want)) {
		l.t.Errorf("the events are\n%s, want\n%s", strings.Join(got, " "), want)
	}
}

const withConsent = "system upgrade rollback --ignore writes"

// wantRollbackOffer checks that a text has the command of a rollback that names its upgrade, and ignores a risk.
func wantRollbackOffer(t *testing.T, text, risk string) {
	t.Helper()
	if !regexp.MustCompile(`system\s+upgrade\s+rollback\s+\w+@\S+\s+--ignore\s+` + risk).MatchString(text) {
		t.Errorf("%q does not offer a rollback with --ignore %s", text, risk)
	}
}

// rollBack asks for a rollback that may drop writes. Those must be in the copy that its result names.
func (l tillLab) rollBack() string {
	l.t.Helper()
	check(l.t, l.till.Judge())
	l.clearEvents()
	out := l.theseus(0, withConsent)
	wantWords(l.t, out, l.excuseCopies())
	return out
}

// excuseCopies accepts the loss of the writes that are in the named copies, and returns the path of the last one.
func (l tillLab) excuseCopies() string {
	l.t.Helper()
	copies := l.awaitRun(func(s lab.Status) bool { return s.Status != "working" }).RollbackCopies
	if len(copies) == 0 {
		l.t.Fatal("the result names no copy")
	}
	check(l.t, l.till.Excuse(testContext(l.t), copies))
	return copies[len(copies)-1].Path
}

func TestService_Outage(t *testing.T) {
	t.Parallel()
	l := newTillLab(t, v100)

	_, file := l.release(lab.TillRelease{Fault: "breaks"})
	wantWords(t, l.theseus(7, "system upgrade "+file+shipNow), "rolled back to 1.0.0", "exit status 1")
	l.wantServing(l.running)
	l.wantOrder("backup migrate copy undo worker-start worker-start worker-start")
	l.theseus(0, "system upgrade unstage")

	l.clearEvents()
	_, file = l.release(lab.TillRelease{Fault: "exits"})
	wantRollbackOffer(t, l.theseus(8, "system upgrade "+file+shipNow+" --on-failure rollback"), "writes")
	wantRollbackOffer(t, l.theseus(6, "system upgrade rollback"), "writes")
	l.wantOrder("backup migrate till-start")
	l.wantCount("undo", 0)
	l.rollBack()
	l.wantServing(l.running)
	l.theseus(0, "system upgrade unstage")

	l.clearEvents()
	good, file := l.release(lab.TillRelease{})
	l.theseus(0, "system upgrade "+file+shipNow)
	l.wantServing(good)
	l.wantOrder("till-stop till-stop till-stop backup migrate till-start till-start till-start")
	events := l.events()
	first := slices.IndexFunc(events, func(e lab.Event) bool { return e.Name == "till-start" })
	if next := events[first+1]; next != (lab.Event{Host: events[first].Host, Name: "undrain"}) {
		t.Errorf("%v came before the first instance was healthy", next)
	}
}

func (l tillLab) wantCount(event string, want int) {
	l.t.Helper()
	if hosts := l.hostsWith(event); len(hosts) != want {
		l.t.Errorf("the event %s came from %q, want it %d times", event, hosts, want)
	}
}
