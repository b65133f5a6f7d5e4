package simulation

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// This file judges the outages of a service whose versions cannot share their data. It reads the simulated hosts and
// databases, and of the records only what an operator is told.
//
// A write that a client saw acknowledged is in the data, unless a request had ignore=writes; then it is in the named
// copy. The write of a client that no host can see is in the data or in that copy.

// schema is the form of a database.
type schema string

const (
	oldSchema  schema = ""
	halfSchema schema = "half converted"
	newSchema  schema = "converted"
)

// content is a database or its backup.
type content struct {
	schema schema
	writes []write // in their order
}

// write is one that was acknowledged.
type write struct {
	number int
	remote bool // its client runs on another machine
}

func (w *world) takeWrite(db *database, remote bool) {
	w.acknowledged++
	db.writes = append(slices.Clip(db.writes), write{w.acknowledged, remote}) // a backup may share the array
}

// stepOutage lets every writer that runs take a write, and requires that each version fits its data.
func (w *world) stepOutage() {
	w.runningMigrations()
	for _, in := range w.instances(0) {
		db := w.databaseOf(in)
		if in.worker {
			w.takeWrite(db, false)
		}
		converts := w.atStart && !w.isOld(in) && db.schema != newSchema
		switch age := time.Since(in.started); {
		case !in.runs():
		case in.byHand, w.operatorIsWrong: // a person has chosen its version
			w.takeWrite(db, false)
		case converts && in.flaw == failsStart:
			db.schema = halfSchema
		case converts:
			db.schema = halfSchema
			if age >= startTime-tick {
				db.schema = newSchema
			}
		case w.isOld(in) && db.schema != oldSchema:
			w.fail("%s runs the old version on %s data", in.host.id, db.schema)
		case !w.isOld(in) && db.schema != newSchema:
			w.fail("%s runs the new version on data that is not converted", in.host.id)
		case in.flaw == failsStart && age < 2*tick, in.flaw != failsStart && age >= startTime:
			w.takeWrite(db, false) // no probe need see it
		}
	}
}

// checkStopped judges a step that needs all users of a database to be stopped.
func (w *world) checkStopped(in *instance, step string) {
	for _, peer := range w.peers(in) {
		sinceLook := time.Since(peer.interfered) <= lookTime
		if peer.mayRun() && !sinceLook {
			w.fail("%s begins %s while %s may run", in.host.id, step, peer.host.id)
		}
	}
}

// lookTime is the longest time from the last look of the hosts to the step that follows it, unless a fault lies between.
const lookTime = 4 * tick

// checkConversion judges the start of an offline migration or its undo, and returns the data that it will leave.
func (w *world) checkConversion(in *instance, o host.AttemptOrder) (result content, fails bool) {
	db, id := w.databaseOf(in), in.host.id
	w.checkStopped(in, "an offline attempt")
	if len(w.runningMigrations()) > 0 {
		w.fail("%s begins an offline attempt while another runs", id)
	}
	if db.killed {
		w.fail("%s begins an attempt by itself after one was killed", id)
	}
	if o.Undo {
		return w.checkUndo(in, o.Backup)
	}
	if len(w.backups) == 0 && w.current.options.Backup != model.BackupNone {
		w.fail("%s migrates without a backup", id)
	}
	w.failures--
	return content{newSchema, db.writes}, w.failures >= 0
}

func (w *world) checkUndo(in *instance, name string) (result content, fails bool) {
	db, id := w.databaseOf(in), in.host.id
	w.undoFailures--
	if !w.current.migrations[0].UndoReadsBackup || w.undoDoesNothing {
		if !w.asked && len(w.backups) == 0 {
			w.fail("%s runs the undo unasked, and there is no backup", id)
		}
		if w.undoDoesNothing {
			return content{newSchema, db.writes}, false
		}
		return content{oldSchema, db.writes}, w.undoFailures >= 0
	}
	i := slices.IndexFunc(w.backups, func(b backup) bool { return b.name == name && b.on == in })
	if i < 0 || w.backups[i].reason != model.BackupForOutage {
		w.fail("%s runs the undo without the outage's backup: %q", id, name)
		return db.content, true
	}
	restored := w.backups[i].content
	for _, lost := range db.writes {
		if !slices.Contains(restored.writes, lost) {
			w.checkDropped(id, lost)
		}
	}
	return restored, w.undoFailures >= 0
}

// checkDropped judges the loss of a write from the database.
func (w *world) checkDropped(id string, lost write) {
	if !lost.remote && !slices.Contains(w.ignored, model.IgnoreWrites) {
		w.fail("%s drops the write %d without consent", id, lost.number)
	}
	inNamedCopy := slices.ContainsFunc(w.backups, func(b backup) bool {
		named := slices.ContainsFunc(w.Default().Outage.Copies, func(c model.ServiceBackup) bool {
			return strings.HasSuffix(c.Path, "/"+b.name)
		})
		return named && slices.Contains(b.writes, lost)
	})
	if !inNamedCopy && !slices.Contains(w.ignored, model.IgnoreBackup) {
		w.fail("%s drops the write %d, and no named copy has it", id, lost.number)
	}
}
