package simulation

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/report"
)

// These stories have writes that an undo would drop.

func (o *operator) wantInResult(text string) {
	if o.failure == nil && !strings.Contains(o.Default().Final, text) {
		o.fail("the result lacks %q: %s", text, o.Default().Final)
	}
}

func (o *operator) wantInIssues(text string) {
	if issues := strings.Join(report.Issues(o.Picture, o.Picture.Default()), "\n"); !strings.Contains(issues, text) {
		o.fail("the status lacks %q: %q", text, issues)
	}
}

// wantRefused requires that a rollback is refused, and that the refusal has a text.
func (o *operator) wantRefused(text string, risks ...string) {
	var refusal error
	o.request("rollback", func(p *process) error {
		refusal = o.rollBackIgnoring(p, risks)
		return refusal
	})
	if refusal == nil || !strings.Contains(refusal.Error(), text) {
		o.fail("the rollback is not refused with %q: %v", text, refusal)
	}
}

// upgradeAndHold brings the new version, and keeps the upgrade open.
func (o *operator) upgradeAndHold() {
	o.current.options.Hold, o.current.options.Soak = true, nil
	o.begin()
	o.awaitRest()
}

// haltBeforeStart lets a migration be killed, so that the outage waits for a person with nothing started.
func (o *operator) haltBeforeStart() {
	o.takes = time.Hour
	o.begin()
	o.killMigration(o.awaitAttempt("rename"))
	o.takes = time.Second
	o.awaitRest()
	o.checkBack(model.BackFailed)
}

func TestOutage_StartBarsUndo(t *testing.T) {
	for name, start := range map[string]func(*operator, *instance){
		"a job":    (*operator).runJob,
		"a worker": (*operator).startWorker,
		"by hand":  (*operator).startByHand,
		"a reboot": func(o *operator, in *instance) { o.cutPower(in.host, tick) },
	} {
		t.Run(name, func(t *testing.T) {
			playOutage(t, 1, func(o *operator) {
				o.failures = 1
				o.begin()
				o.awaitAttempt("rename")
				start(o, o.members[2].instances[0])
				o.awaitRest()
				o.checkBack(model.BackFailed)
				o.wantInResult("may have taken writes since the backup (on n3, ")
				o.wantRefused("--ignore writes")
				o.mustTake(withConsent)
				o.checkServing(0)
				o.wantInResult("the data from before the undo is in /backup/1 on n1")
			})
		})
	}
}

func TestOutage_RemoteWriteIsCopied(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.failures = 1
		o.begin()
		o.interfere("remote", o.members[0].instances[0])
		o.awaitRest()
		o.checkBack(model.BackDone)
		o.wantInResult("/backup/1 on n1")
	})
}

func TestOutage_RollbackNeedsConsent(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.upgradeAndHold()
		o.idle(5 * time.Minute)
		o.wantRefused("the backup is 5m")
		o.wantRefused("--ignore writes", model.IgnoreBackup)
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

// The records do not show a start after the halt.
func TestOutage_RollbackAsksHosts(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.haltBeforeStart()
		o.runJob(o.members[1].instances[0])
		o.wantRefused("web may have run on n2")
	})
}

// A start between the copy and the undo leaves writes that the copy lacks, so consent does not cover them.
func TestOutage_StartAfterCopy(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.upgradeAndHold()
		o.take(withConsent)
		o.awaitData("the copy", func() bool { return len(o.backups) == 2 })
		o.runJob(o.members[2].instances[0])
		o.awaitRest()
		o.checkBack(model.BackFailed)
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

func TestOutage_CopyFails(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.upgradeAndHold()
		o.copyFailures = 3
		for range 2 {
			o.mustTake(withConsent)
			o.checkBack(model.BackFailed)
			o.wantInResult("no undo has run")
		}
		o.mustTake("rollback --ignore writes,backup")
		o.checkServing(0)
		o.wantInResult("without a copy")
	})
}

func TestOutage_NoUndoWithoutSoundBackup(t *testing.T) {
	for way, fault := range map[string]func(*operator){
		withConsent: func(o *operator) { o.pipedBackup = true },
		"rollback --ignore backup": func(o *operator) {
			o.fixedPath = true
			o.current.migrations[0].UndoReadsBackup = false
		},
		"rollback": func(o *operator) {
			o.current.migrations[0].UndoReadsBackup = false
			o.current.options.Backup = model.BackupNone
		},
	} {
		t.Run(way, func(t *testing.T) {
			playOutage(t, 1, func(o *operator) {
				fault(o)
				o.failures = 1
				o.begin()
				o.awaitRest()
				o.checkBack(model.BackFailed)
				o.mustTake(way)
				o.checkServing(0)
			})
		})
	}
}

func TestOutage_UndoRestoresNothing(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.upgradeAndHold()
		o.undoDoesNothing = true
		o.mustTake(withConsent)
		o.checkBack(model.BackFailed)
		o.wantInResult("finds no work after the undo")
		o.undoDoesNothing = false
		o.mustTake(withConsent)
		o.checkServing(0)
	})
}

// A person ends the downtime by hand, and the old version serves for long. The next try must not return to the first backup.
func TestOutage_OutdatedBackup(t *testing.T) {
	for name, retry := range map[string]func(*operator){
		"again": func(o *operator) { o.mustTake("start") },
		"after unstage": func(o *operator) {
			o.mustTake("unstage")
			o.wantInIssues("web is healthy on n1, n2, n3, on the old version")
			o.begin()
			o.awaitRest()
		},
	} {
		t.Run(name, func(t *testing.T) {
			playOutage(t, 1, func(o *operator) {
				o.haltBeforeStart()
				db := o.databaseOf(o.members[0].instances[0])
				db.schema = oldSchema // the database has ended the transaction
				for _, in := range o.instances(0) {
					o.startByHand(in)
				}
				o.idle(time.Minute)
				o.failures = 1
				o.acted()
				retry(o)
				o.checkBack(model.BackFailed)
				served := slices.Clone(db.writes)
				o.mustTake(withConsent)
				o.checkServing(0)
				if len(db.writes) < len(served) || !slices.Equal(db.writes[:len(served)], served) {
					o.fail("the undo has restored the backup of the first try")
				}
			})
		})
	}
}

// The operator says that the data is restored, and it is not. The old version fails on it.
func TestOutage_NotRestoredAfterAll(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.upgradeAndHold()
		o.flaws[o.builds(0)[0].Image] = unhealthy
		o.operatorIsWrong = true
		o.request("rollback", func(p *process) error { return o.rollBackIgnoring(p, []string{model.IgnoreData}) })
		o.wait()
		o.awaitRest()
		o.checkBack(model.BackFailed)
		clear(o.flaws)
		o.mustTake(withConsent)
		o.operatorIsWrong = false
		o.checkServing(0)
	})
}

func TestOutage_RevertNeedsConsent(t *testing.T) {
	playOutage(t, 1, func(o *operator) {
		o.current.flaw = failsStart
		o.begin()
		o.awaitRest()
		o.mustTake("unstage")
		o.number++
		o.current.flaw = sound
		o.begin()
		o.awaitRest()
		o.wantInResult("--ignore migrations")
		o.mustTake("start")
		o.checkServing(2)
	})
}
