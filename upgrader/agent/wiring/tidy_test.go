package wiring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/store/fsm"
)

// issues returns the recorded issues of the member's instance.
func (m *member) issues() string {
	return strings.Join(m.picture.Members[m.name].Instance("db").Issues, "; ")
}

func TestTidy_ResumesSwitch(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.at("n1 stop", func() {
			w.host("n1").crash(time.Second)
			w.noQuorum = true
		})
		w.begin()
		w.wait(6 * time.Second)
		w.expectStory("n1", "stop start:new")
	})
}

func TestTidy_PendingUndrain(t *testing.T) {
	for name, c := range map[string]struct {
		at    string
		block func(*member, bool)
		issue string
	}{
		"unhealthy":     {"stop-failed", func(m *member, on bool) { m.sick = on }, "db stays drained until it is healthy"},
		"undrain fails": {"stop-failed", func(m *member, on bool) { m.fails["undrain"] = map[bool]int{true: always}[on] }, "db is still drained, because its undrain command failed (it will be retried): undrain failed"},
		"no quorum":     {"[failed]", func(m *member, on bool) { m.noQuorum = on }, ""},
	} {
		run(t, name, 1, func(w *world) {
			n1 := w.host("n1")
			n1.fails["stop"] = 1
			w.at("n1 "+c.at, func() { c.block(n1, true) })
			w.begin()
			w.wait(6 * time.Second)
			w.expectText("issues", n1.issues(), c.issue)
			expect(w, "undrain was tried", w.hostsOf("undrain") != "", n1.fails["undrain"] > 0)
			c.block(n1, false)
			w.story = nil
			w.wait(4 * time.Second)
			n1.expectUndrained()
			w.expectStory("n1", "undrain")
			w.expectText("issues", n1.issues(), "")
		})
	}
}

func TestTidy_PrunesUnneededTrees(t *testing.T) {
	for name, c := range map[string]struct {
		record func(*world)
		want   string
	}{
		"nothing on record": {func(*world) {}, "kept old"},
		"staged":            {(*world).stage, "kept old new"},
		"being staged":      {(*world).announce, "stray kept old new"},
	} {
		run(t, name, 1, func(w *world) {
			n1 := w.host("n1")
			n1.kept, n1.installed = "kept", []string{"stray", "kept", "old", "new"}
			c.record(w)
			w.wait(2 * time.Second)
			expect(w, "trees", strings.Join(n1.installed, " "), c.want)
		})
	}
}

func TestTidy_KeepsTreeForPendingUndrain(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		n1 := w.host("n1")
		n1.fails = map[string]int{"drain": 1, "undrain": always}
		w.roll()
		w.must(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "u"})
		w.wait(2 * time.Second)
		expect(w, "trees", strings.Join(n1.installed, " "), "old new")
		n1.fails["undrain"] = 0
		w.wait(2 * time.Second)
		expect(w, "trees", strings.Join(n1.installed, " "), "old")
	})
}

func TestTidy_KeepsTreeForRollback(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		w.soak(time.Hour)
		w.host("n1").kept = ""
		w.wait(2 * time.Second)
		expect(w, "trees", strings.Join(w.host("n1").installed, " "), "old new")
	})
}

func TestTidy_IssueShowsLatestFailure(t *testing.T) {
	inWorld(t, 1, func(w *world) {
		n1 := w.host("n1")
		n1.fails = map[string]int{"stop": 1, "undrain": always}
		w.at("n1 stop-failed", func() { n1.sick = true })
		w.roll()
		w.wait(2 * time.Second)
		n1.sick = false
		w.wait(5 * time.Second)
		w.expectText("issues", n1.issues(), "undrain failed")
	})
}
