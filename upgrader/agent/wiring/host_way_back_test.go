package wiring_test

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/boot"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
)

var noSpace = []model.Staying{{Packages: []string{"libc6"}, Why: "no space"}}

func (w *world) expectLostWayBack(why string) {
	w.t.Helper()
	w.wait(20 * time.Second)
	expect(w, "n1 is patched", strings.Contains(w.hostsOf("patch"), "n1"), false)
	w.expectText("wait", w.upgrade().Wait.Why, "n1 waits, and nothing has stopped there")
	w.expectText("wait", w.upgrade().Wait.Why, why)
	w.expectText("wait", w.upgrade().Wait.Why, "theseus run resume u --ignore undo")
	held := w.upgrade().Member("n1").Host.Wait
	if held == nil || held.Cause != "way-back" || !strings.Contains(held.Why, why) {
		w.t.Errorf("the recorded wait is %+v", held)
	}
}

func TestWayBack_Lost(t *testing.T) {
	losses := map[string]func(*operatingSystem){
		"no undo of libc6 (no space)":   func(os *operatingSystem) { os.stays = noSpace },
		"no undo of libc6 (undo is off": func(os *operatingSystem) { os.keeps = false },
		"no fallback kernel: no GRUB":   func(os *operatingSystem) { os.loader.fails = map[boot.Step]string{boot.StepPlan: "no GRUB"} },
	}
	for why, lose := range losses {
		for _, since := range []string{"the dry run", "a restart", "the checks"} {
			run(t, why+" since "+since, 3, func(w *world) {
				n1 := &w.host("n1").system
				n1.keeps = true
				w.options.Deadline = time.Hour
				n1.loader.offers = strings.Contains(why, "kernel")
				switch since {
				case "the dry run":
					w.planFindings()
					lose(n1)
				case "a restart":
					w.planFindings()
					w.host("n1").crash(time.Second)
					w.wait(5 * time.Second)
					lose(n1)
				default:
					w.at("n2 patch", func() { lose(n1) })
				}
				w.beginOnHosts(patchHosts)
				w.expectLostWayBack(why)
				w.must(fsm.OpUpgradeResume, fsm.UpgradeResume{ID: "u", Ignore: patch.FindingUndo})
				w.finish()
				w.expectCompleted()
				w.expectText("record", strings.Join(patch.UndoNotes(*w.upgrade().Member("n1").Host), "; "), why)
			})
		}
	}
}

func TestWayBack_Regained(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n1 := &w.host("n1").system
		n1.keeps = true
		w.options.Deadline = time.Hour
		w.at("n2 patch", func() { n1.stays = noSpace })
		w.beginOnHosts(patchHosts)
		w.expectLostWayBack("no space")
		n1.stays = nil
		w.host("n2").sick = true
		w.wait(30 * time.Second)
		expect(w, "the wait is recorded behind a closed gate", w.upgrade().Member("n1").Host.Wait != nil, false)
		w.host("n2").sick = false
		w.finish()
		w.expectCompleted()
	})
}

func TestWayBack_NeverShown(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n1 := &w.host("n1").system
		n1.keeps = true
		w.options.Deadline = time.Hour
		n1.stays = noSpace
		w.planFindings()
		w.runOnHosts(patchHosts)
		w.expectCompleted()
	})
}

func TestWayBack_LostWhileLocked(t *testing.T) {
	inWorld(t, 3, func(w *world) {
		n2 := &w.host("n2").system
		n2.keeps = true
		w.at("n2 stop", func() {
			n2.locked = "apt runs"
			n2.stays = noSpace
		})
		w.runOnHosts(patchHosts)
		w.expectRow("n2", model.StepFailed, "nothing was installed, because a way back that the plan showed is lost")
		expect(w, "patched hosts", w.hostsOf("patch"), "")
		expect(w, "started again", w.hostsOf("start"), "n2")
	})
}
