package agent

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestSurvey_CrashedInstanceServesInRevert(t *testing.T) {
	checkCases(t, crashed, func(r *rig) string {
		for {
			if s, err := r.Survey(r.ctx, r.turn.Picture); err == nil {
				return fmt.Sprint(s.Healthy["n1"])
			}
			r.must(sleep(r.ctx, time.Second))
		}
	}, cases{
		"rolling":   {asIs, "false"},
		"reverting": {inPhase(model.PhaseReverting), "true"},
		"failed":    {inPhase(model.PhaseFailed), "true"},
	})
}

func TestRun_OneTaskAtATime(t *testing.T) {
	takes := func(d time.Duration) edit {
		return func(r *rig) {
			r.tasks[lane{run: r.up.ID}] = r.startTask(r.ctx, r.turn.Picture, rollout.Drain, "earlier", func(context.Context, *task) error { time.Sleep(d); return nil })
			synctest.Wait()
		}
	}
	checkCases(t, asIs, func(r *rig) string {
		_, err := r.run(r.ctx, r.turn.Picture, rollout.Swap, func(context.Context, *task) error {
			time.Sleep(time.Second)
			return resultError(r.call("swap"))
		})
		time.Sleep(time.Minute)
		return r.result(err)
	}, cases{"the last one has ended": {takes(0), "swap, retry"}, "it still runs": {takes(time.Second), "retry"}})
}

func TestExplain_RecordsOnlyNewReason(t *testing.T) {
	recorded := func(why string) edit {
		return func(r *rig) { r.up.Wait = model.Wait{For: rollout.WaitKey(r.up, true), Why: why, Passed: time.Second} }
	}
	checkCases(t, asIs, func(r *rig) (text string) {
		r.explain(r.ctx, r.up, rollout.Drain, "slow")
		for _, w := range proposals[fsm.UpgradeWait](r, fsm.OpUpgradeWait) {
			text += fmt.Sprint(w.Wait.Why, " ", w.Wait.Passed)
		}
		return text
	}, cases{
		"the same reason":           {recorded("slow"), ""},
		"another reason":            {recorded("locked"), "slow 1s"},
		"another wait":              {all(recorded("slow"), func(r *rig) { r.up.Wait.For = "earlier" }), "slow 0s"},
		"not the first of its wave": {func(r *rig) { r.up.Turn, r.up.MoreTurns = &model.Turn{Member: "n2"}, []model.Turn{*r.up.Turn} }, ""},
	})
}

func TestAwait_AnnouncesLongWait(t *testing.T) {
	limit := func(d time.Duration) edit { return func(r *rig) { r.up.Options.Deadline = d } }
	checkCases(t, func(r *rig) { r.turn.setWaiting("") }, func(r *rig) string {
		began := time.Now()
		err := r.turn.await(r.ctx, r.up.Options.Deadline, "db", func() (bool, error) { return false, failure("slow") })
		return fmt.Sprint(err, " after ", time.Since(began), ", wakes=", r.wakes)
	}, cases{"short": {limit(2 * time.Second), "slow after 2s, wakes=0"}, "long": {limit(9 * time.Second), "slow after 9s, wakes=1"}})
}
