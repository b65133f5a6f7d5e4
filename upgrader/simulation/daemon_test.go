package simulation

import (
	"context"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const platform = "linux/amd64"

func imageOf(name, version string) string { return name + "@" + version }

func versionOf(image string) string {
	_, version, _ := strings.Cut(image, "@")
	return version
}

// daemon is a model of theseusd as a drive.Subject.
type daemon struct{ *process }

func (d daemon) Survey(ctx context.Context, p ledger.Picture, up *model.Upgrade) (drive.Survey, error) {
	d.noteEffect(effectNames[rollout.Survey])
	return drive.SurveyMembers(ctx, d, d.m.id, p, up), nil
}

func (d daemon) Prepared(up *model.Upgrade) int {
	defer d.w.lock()()
	if d.m.armed.Upgrade != up.ID {
		return 0
	}
	return d.m.armed.Attempt
}

func (d daemon) Do(ctx context.Context, p ledger.Picture, up *model.Upgrade, a rollout.Action) error {
	d.noteEffect(effectNames[a.Do], a.To)
	id := d.m.id
	if struck, err := d.suffer(up, a); struck {
		return err
	}
	switch a.Do {
	case rollout.Check:
		return d.propose(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: up.ID, Run: up.Runs, Member: id, Findings: d.findings(up, failsCheck)})
	case rollout.BackUp:
		return d.propose(fsm.OpUpgradeBackup, fsm.UpgradeBackup{ID: up.ID, Run: up.Runs, Backup: "backup"})
	case rollout.Arm:
		defer d.w.lock()()
		d.m.armed = model.Verdict{Upgrade: up.ID, Attempt: up.TurnOf(id).Attempt, Reason: "it died"}
		return nil
	case rollout.Drain:
		return d.propose(fsm.OpTurnStep, fsm.TurnStep{ID: up.ID, Member: id, Attempt: up.TurnOf(id).Attempt, From: model.StepDraining,
			To: model.StepLeaving, Boot: d.self.Boot, Note: id + ": restarting (timeout 1h)"})
	case rollout.Swap:
		d.swap(up)
		return nil
	case rollout.Prove:
		if err := d.Ping(ctx, a.To); err != nil {
			return err
		}
		found := d.findings(up, unhealthy)
		return d.propose(fsm.OpUpgradeProof, fsm.UpgradeProof{ID: up.ID, Proof: model.Proof{Run: up.Runs, Member: a.To, Findings: found, Unfit: found != nil}})
	case rollout.Verify:
		return d.propose(fsm.OpUpgradeVerified, fsm.UpgradeMember{ID: up.ID, Member: id})
	case rollout.Complete:
		done := rollout.Completion(up, d.driver.See(p, up))
		return d.propose(done.Op, done.Body)
	}
	return drive.ErrNoEffect
}

func (d daemon) apart(_ context.Context, p ledger.Picture, up *model.Upgrade) ([]string, error) {
	d.noteEffect("compare")
	return d.findings(up, failsLate), nil
}

// findings returns one finding if the package's binary has a flaw.
func (d daemon) findings(up *model.Upgrade, f flaw) []string {
	struck := d.w.strikes(mishap(f))
	defer d.w.lock()()
	if d.w.flaws[up.Archive.Images[platform]] == f || struck {
		return []string{string(f)}
	}
	return nil
}

func (d daemon) swap(up *model.Upgrade) {
	defer d.w.lock()()
	d.w.checkSwap(d.m)
	d.m.previous, d.m.image = d.m.image, up.Archive.Images[platform]
	if up.Turn.Back {
		d.m.image = up.Member(d.m.id).Image
	}
	d.m.planned = true
	d.w.stop(d.m, time.Second)
}

// restoreBinary simulates the watcher, which replaces a binary that does not start.
func (w *world) restoreBinary(m *member) {
	if verdict := m.armed; w.flaws[m.image] == failsStart {
		m.image, m.verdict = m.previous, &verdict
	}
}
