package wiring_test

import (
	"context"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/upgrader/agent"
)

// commandKind is the least that a new kind supplies. It runs one command in each turn.
type commandKind struct{ agent.BaseKind }

func (commandKind) TakeTurn(ctx context.Context, t *agent.Task) error {
	return t.WithOutage(ctx, t.TurnKey(t.Upgrade), t.Upgrade.Options, func(o *agent.Outage) error {
		job := &commandJob{}
		job.Turn = agent.NewTurn(o, job)
		return job.Execute(ctx)
	})
}

type commandJob struct{ agent.BaseJob }

func (j *commandJob) Perform(ctx context.Context) error {
	return j.RunCurrent(ctx, "db", manifest.Backup)
}

// beginCommand borrows the record of a reboot.
func (w *world) beginCommand() {
	for _, m := range w.members {
		m.kind = commandKind{}
		m.crash(0)
	}
	w.wait(time.Second)
	w.beginOnHosts(rebootHosts)
}

func TestNewKind_Defaults(t *testing.T) {
	run(t, "passes", 3, func(w *world) {
		w.beginCommand()
		w.finish()
		w.expectCompleted()
		expect(w, "order", w.hostsOf("backup@old"), "n2 n1 n3")
		w.expectStory("n3", "[claimed] [draining] [leaving] backup@old [probation] [done]")
	})
	run(t, "the command fails", 3, func(w *world) {
		w.host("n2").fails["backup"] = always
		w.beginCommand()
		w.finish()
		w.expectRow("n2", model.StepFailed, "backup failed")
		expect(w, "hosts", w.hostsOf("backup@old"), "n2")
	})
	run(t, "it harms a service", 3, func(w *world) {
		w.at("n2 backup@old", func() { w.host("n2").sick = true })
		w.beginCommand()
		w.finish()
		w.expectRow("n2", model.StepFailed, "db is not healthy")
		expect(w, "hosts", w.hostsOf("backup@old"), "n2")
	})
}
