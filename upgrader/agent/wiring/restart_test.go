package wiring_test

import (
	"fmt"
	"testing"
	"time"
)

func TestRestart_Succeeds(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.beginRestart()
		w.finish()
		const before, after = "check@old safe-to-stop@old [claimed] [draining] safe-to-stop@old check@old drain@old ", "[leaving] stop start:old [probation] undrain@old [done]"
		w.expectStory("n1", before+after)
		w.expectStory("n2", before+"hand-over@old "+after)
		expect(w, "installs", w.hostsOf("install"), "")
		w.expectCompleted()
	})
}

func TestRestart_Unhealthy(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.at("n1 stop", func() { w.host("n1").sick = true })
		w.beginRestart()
		w.finish()
		expect(w, "reason", w.upgrade().Member("n1").Reason, "not healthy within 5s: refused")
		expect(w, "failures", fmt.Sprint(w.upgrade().Result.Failures), `[{n1 not healthy within 5s: refused false {db [the log of n1 ends with "oops"]}}]`)
		w.expectStory("n1", "stop start:old [failed]")
		w.expectStops("n1")
		w.expectBlame(false)
	})
}

func TestRestart_StopsServiceOnceDespiteDaemonCrash(t *testing.T) {
	for _, at := range []string{"[leaving]", "before [probation]", "[probation]"} {
		run(t, at, 1, func(w *world) {
			w.host("n1").crashAt(at)
			w.beginRestart()
			w.finish()
			w.expectStops("n1")
			w.expectCompleted()
		})
	}
}

func TestRestart_KeepsTurnAfterSwitch(t *testing.T) {
	inWorld(t, 2, func(w *world) {
		w.at("n1 before [probation]", func() {
			w.host("n1").crash(time.Second)
			w.host("n2").sick = true
		})
		w.beginRestart()
		w.wait(5 * time.Second)
		w.expectStory("n1", "stop start:old [probation]")
	})
}
