package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// This file models a host's steps in an outage, and the writers that Theseus does not start.

// outageWorld is the part of the world that only the stories of outages have.
type outageWorld struct {
	atStart         bool // the new version converts the data when it starts
	undoFailures    int  // the number of undos that are still to exit with an error
	undoDoesNothing bool // it exits with 0, and the data stays converted
	copyFailures    int
	pipedBackup     bool // the backup command hides its failure, and saves no row
	fixedPath       bool // it writes to a file of its own, which each run overwrites
	backups         []backup
	acknowledged    int // the number of all writes
	unholdable      *member
	obstructed      *member               // its survey finds an obstacle
	helperDown      map[*member]time.Time // until when

	asked   bool     // an operator has asked for a rollback
	ignored []string // the risks that the operator has accepted
	// operatorIsWrong excuses the old version on converted data, after --ignore data without a restore.
	operatorIsWrong bool
}

// outageInstance is the part of an instance that only the stories of migrations use.
type outageInstance struct {
	database string // if it is not that of its cluster
	held     bool
	hold     model.DataHold
	stops    int    // counts the IDs of its stops
	dirty    string // why something may have been started since the last stop

	worker     bool      // a process of the service runs beside the instance, and writes
	lingers    bool      // that process outlives a stop
	byHand     bool      // a person has started the instance
	interfered time.Time // when a person has last started either
}

type backup struct {
	content
	name   string
	on     *instance
	reason model.BackupReason
}

func (w *world) hasOutages() bool { return w.helperDown != nil }

func (w *world) isOld(in *instance) bool { return versionOf(in.image) == w.line+"0" }

func (in *instance) runs() bool { return !in.stopped && !time.Now().Before(in.started) }

func (in *instance) mayRun() bool { return !in.stopped || !in.held || in.worker }

func (w *world) startConversion(in *instance, o host.AttemptOrder) {
	w.note(in.host.id, "host convert", fmt.Sprint("undo=", o.Undo))
	db := w.databaseOf(in)
	p := &migrationProcess{order: o, on: in, ends: time.Now().Add(w.takes)}
	w.processes = append(w.processes, p)
	if !o.Undo && !o.Checked && db.schema == newSchema {
		p.gone, p.skipped = true, true
		return
	}
	p.gone = true // it must not count as another attempt
	result, fails := w.checkConversion(in, o)
	p.gone, p.leaves = false, &result.schema
	db.content = content{halfSchema, result.writes} // a restore drops the tables first
	if fails {
		p.failure = &model.AttemptFailure{Reason: "exit status 1", Retry: true}
	}
}

func (w *world) backUp(in *instance, reason model.BackupReason) host.Result {
	if reason != model.BackupForUpgrade {
		w.checkStopped(in, "a backup")
	}
	if reason == model.BackupForRollback && w.copyFailures > 0 {
		w.copyFailures--
		return host.Result{Failure: "exit status 1"}
	}
	b := backup{content: w.databaseOf(in).content, name: fmt.Sprint(len(w.backups)), on: in, reason: reason}
	if w.pipedBackup && reason == model.BackupForOutage {
		b.writes = nil
	}
	if w.fixedPath && reason == model.BackupForRollback {
		w.fail("%s overwrites the backup with the copy", in.host.id)
	}
	w.backups = append(w.backups, b)
	return host.Result{Backup: "/backup/" + b.name, Doubtful: w.pipedBackup, Empty: w.fixedPath}
}

var errHelperDown = errors.New("the root helper did not answer")

// TakeStep implements host.Outages.
func (h fakeHost) TakeStep(ctx context.Context, service, image string, o host.OutageOrder) (r host.Result, err error) {
	w := h.w
	err = h.with(ctx, service, func(in *instance) {
		if !slices.Contains([]host.OutageStep{host.StepCheck, host.StepLook, host.StepSurvey}, o.Step) {
			w.note(h.m.id, "host", string(o.Step))
		}
		switch o.Step {
		case host.StepCheck:
			if w.pipelines == nil {
				r = w.askCheck(in, o.Migration)
			}
		case host.StepLook:
			r = in.look()
		case host.StepSurvey:
			if w.obstructed == h.m {
				r.Findings = []model.Finding{{Name: model.FindingOutage, Severity: model.Hard, What: "a key is gone in the outage"}}
			}
		case host.StepBackUp:
			r = w.backUp(in, o.Reason)
		case host.StepHold, host.StepStop, host.StepRecall:
			if w.unholdable == h.m {
				r.Failure = "read-only file system"
				return
			}
			in.held = true
			if image != "" && slices.Contains([]string{in.image, in.kept}, image) {
				in.hold = model.DataHold{Origin: image, From: versionOf(image)}
			}
			if o.Step != host.StepHold {
				r = in.stopAll()
			}
		case host.StepTry, host.StepStart:
			w.release(in, image)
		}
	})
	return r, err
}

func (in *instance) look() host.Result {
	switch {
	case !in.stopped || in.worker:
		return host.Result{Failure: "a process runs"}
	case in.dirty != "":
		return host.Result{Started: in.dirty}
	}
	return host.Result{Stop: fmt.Sprint("stop", in.stops)}
}

func (in *instance) stopAll() host.Result {
	in.stopped, in.byHand = true, false
	if in.worker = in.worker && in.lingers; in.worker {
		return host.Result{Failure: "a process is left"}
	}
	started := in.dirty
	if started != "" {
		in.stops++
		in.dirty = ""
	}
	return host.Result{Stop: fmt.Sprint("stop", in.stops), Started: started}
}

// release ends the hold of an instance, and starts it unless it runs that image.
func (w *world) release(in *instance, image string) {
	in.held, in.dirty = false, "Theseus has started it"
	in.hold = model.DataHold{}
	if !in.stopped && in.image == image && in.flaw != failsStart {
		return
	}
	if in.image != image {
		in.kept, in.image = in.image, image
	}
	in.stopped, in.byHand = false, false
	w.start(in, 0)
	converting := func(peer *instance) bool {
		return peer != in && peer.runs() && peer.flaw != failsStart && !peer.byHand
	}
	if w.atStart && w.databaseOf(in).schema != newSchema && !w.isOld(in) && slices.ContainsFunc(w.peers(in), converting) {
		w.fail("%s converts the data beside another instance", in.host.id)
	}
}

// cutPower stops a host with its attempt. At the boot, systemd starts the instance unless it is held.
func (w *world) cutPower(m *member, d time.Duration) {
	w.note("fault power-cut", m.id)
	w.stop(m, d)
	for _, p := range w.runningMigrations() {
		if p.on.host == m {
			w.killMigration(p)
		}
	}
	in := m.instances[0]
	in.stopped, in.dirty = in.held, "the host was restarted"
	in.worker = false
	w.start(in, time.Until(m.returns))
}

// startByHand deletes the hold of an instance, and starts it.
func (w *world) startByHand(in *instance) {
	w.note("fault start-by-hand", in.host.id)
	in.held, in.dirty = false, "its hold was deleted"
	in.stopped, in.byHand = false, true
	in.interfered = time.Now()
	w.start(in, 0)
}

// runJob lets a job of the service take one write and end, as that of a timer whose hold a person has deleted.
func (w *world) runJob(in *instance) {
	w.note("fault job", in.host.id)
	in.dirty, in.interfered = "a unit was started", time.Now()
	w.takeWrite(w.databaseOf(in), false)
}

// startWorker starts a process of the service that writes until it is stopped.
func (w *world) startWorker(in *instance) {
	w.note("fault worker", in.host.id)
	in.dirty, in.interfered = "a unit was started", time.Now()
	in.worker = true
}
