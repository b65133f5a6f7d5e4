package wiring_test

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
)

func TestSurvey_ResultUsedOnceAndOnlyIfFresh(t *testing.T) {
	for name, c := range map[string]struct {
		wait   time.Duration
		counts bool
	}{"fresh": {1500 * time.Millisecond, true}, "old": {4 * time.Second, false}} {
		run(t, name, 1, func(w *world) {
			p, up := w.picture, w.staged()
			up.Pass, p.Runs = "db", []*model.Upgrade{&up}
			pending := func() bool {
				_, err := w.host("n1").current.agent.Executor.Survey(w.t.Context(), p, p.Default())
				return errors.Is(err, drive.ErrPending)
			}
			w.threshold, w.host("n1").sick = 2, true // the survey takes two probes, a second apart
			w.publish()
			expect(w, "first call is pending", pending(), true)
			time.Sleep(c.wait)
			synctest.Wait()
			expect(w, "answer counts", !pending(), c.counts)
			expect(w, "next call is pending", pending(), true)
		})
	}
}
