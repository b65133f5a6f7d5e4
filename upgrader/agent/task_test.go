package agent

import (
	"context"
	"fmt"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/agent/step"
	"github.com/theseusd/theseus/upgrader/rollout"
)

func TestRun_OneTaskAtATime(t *testing.T) {
	takes := func(d time.Duration) rig.Edit {
		return func(r *rig.Rig) {
			outageOf(r).executor.tasks[lane{run: r.Up.ID}] = outageOf(r).executor.StartTask(r.Ctx, outageOf(r).Picture, outageOf(r).Picture.Default(), rollout.Drain, "earlier", func(context.Context, *Task) error { time.Sleep(d); return nil })
			synctest.Wait()
		}
	}
	checkCases(t, rig.AsIs, func(r *rig.Rig) string {
		_, err := outageOf(r).executor.run(r.Ctx, outageOf(r).Picture, outageOf(r).Picture.Default(), rollout.Swap, func(context.Context, *Task) error {
			time.Sleep(time.Second)
			return step.ResultError(r.Call("swap"))
		})
		time.Sleep(time.Minute)
		return r.Result(err)
	}, rig.Cases{"the last one has ended": {takes(0), "swap, retry"}, "it still runs": {takes(time.Second), "retry"}})
}

func TestExplain_RecordsOnlyNewReason(t *testing.T) {
	recorded := func(why string) rig.Edit {
		return func(r *rig.Rig) {
			r.Up.Wait = model.Wait{For: rollout.WaitKey(r.Up, true), Why: why, Passed: time.Second}
		}
	}
	checkCases(t, rig.AsIs, func(r *rig.Rig) (text string) {
		outageOf(r).executor.explain(r.Ctx, r.Up, rollout.Drain, "slow")
		for _, w := range rig.Proposals[fsm.UpgradeWait](r, fsm.OpUpgradeWait) {
			text += fmt.Sprint(w.Wait.Why, " ", w.Wait.Passed)
		}
		return text
	}, rig.Cases{
		"the same reason":           {recorded("slow"), ""},
		"another reason":            {recorded("locked"), "slow 1s"},
		"another wait":              {rig.All(recorded("slow"), func(r *rig.Rig) { r.Up.Wait.For = "earlier" }), "slow 0s"},
		"not the first of its wave": {func(r *rig.Rig) { r.Up.Turn, r.Up.MoreTurns = &model.Turn{Member: "n2"}, []model.Turn{*r.Up.Turn} }, ""},
	})
}

func TestAwait_AnnouncesLongWait(t *testing.T) {
	limit := func(d time.Duration) rig.Edit { return func(r *rig.Rig) { r.Up.Options.Deadline = d } }
	checkCases(t, func(r *rig.Rig) { outageOf(r).SetWaiting("") }, func(r *rig.Rig) string {
		began := time.Now()
		err := outageOf(r).Await(r.Ctx, r.Up.Options.Deadline, "db", func() (bool, error) { return false, step.Failure("slow") })
		return fmt.Sprint(err, " after ", time.Since(began), ", wakes=", r.Wakes)
	}, rig.Cases{"short": {limit(2 * time.Second), "slow after 2s, wakes=0"}, "long": {limit(9 * time.Second), "slow after 9s, wakes=1"}})
}
