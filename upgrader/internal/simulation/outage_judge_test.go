package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/model"
)

// This file models a service whose versions cannot share their data, and judges its outages. The judge reads the
// simulated hosts and databases, and none of the records.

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
	writes int
}

// outageWorld is the part of the world that only the stories of outages have.
type outageWorld struct {
	atStart      bool // the new version converts the data when it starts
	undoFailures int  // the number of undos that are still to exit with an error
	backups      []content
	mayDrop      bool // an operator has asked for a rollback
	unholdable   *member
	helperDown   map[*member]time.Time // until when
}

func (w *world) hasOutages() bool { return w.helperDown != nil }

func (w *world) isOld(in *instance) bool { return versionOf(in.image) == w.line+"0" }

func (in *instance) runs() bool { return !in.stopped && !time.Now().Before(in.started) }

// stepOutage lets every instance that answers take a write, and requires that its version fits the data.
func (w *world) stepOutage() {
	w.runningMigrations()
	for _, in := range w.instances(0) {
		db := w.databaseOf(in)
		converts := w.atStart && !w.isOld(in) && db.schema != newSchema
		switch age := time.Since(in.started); {
		case !in.runs():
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
		case in.flaw != failsStart && age >= startTime: // even one that fails its health check
			db.writes++
		}
	}
}

// checkConversion judges the start of an offline migration or its undo, and returns the data that it will leave.
func (w *world) checkConversion(in *instance, o host.AttemptOrder) (result content, fails bool) {
	db, id := w.databaseOf(in), in.host.id
	if i := slices.IndexFunc(w.peers(in), func(peer *instance) bool { return !peer.stopped || !peer.held }); i >= 0 {
		w.fail("%s begins an offline attempt while %s may run", id, w.peers(in)[i].host.id)
	}
	if len(w.runningMigrations()) > 0 {
		w.fail("%s begins an offline attempt while another runs", id)
	}
	if db.killed {
		w.fail("%s begins an attempt by itself after one was killed", id)
	}
	if !o.Undo {
		w.failures--
		return content{newSchema, db.writes}, w.failures >= 0
	}
	i := slices.Index(in.backups, o.Backup)
	if i < 0 {
		w.fail("%s runs the undo without its backup %q", id, o.Backup)
		return db.content, true
	}
	var number int
	fmt.Sscan(o.Backup, &number)
	if w.backups[number].writes < db.writes && !w.mayDrop {
		w.fail("%s drops %d writes unasked", id, db.writes-w.backups[number].writes)
	}
	w.undoFailures--
	return w.backups[number], w.undoFailures >= 0
}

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
	p.gone, p.leaves = false, &result
	db.schema = halfSchema
	if fails {
		p.failure = &model.AttemptFailure{Reason: "exit status 1", Retry: true}
	}
}

// backUp returns the directory of a new backup.
func (w *world) backUp(in *instance) string {
	name := fmt.Sprint(len(w.backups))
	w.backups = append(w.backups, w.databaseOf(in).content)
	in.backups = append(in.backups, name)
	return "/backup/" + name
}

var errHelperDown = errors.New("the root helper did not answer")

// TakeStep implements host.Outages.
func (h fakeHost) TakeStep(ctx context.Context, service, image string, o host.OutageOrder) (r host.Result, err error) {
	w := h.w
	err = h.with(ctx, service, func(in *instance) {
		if o.Step != host.StepCheck {
			w.note(h.m.id, "host", string(o.Step))
		}
		switch o.Step {
		case host.StepCheck:
			if len(w.runningMigrations()) > 0 {
				w.fail("%s asks a check while an attempt runs", h.m.id)
			}
			r.Pending = w.databaseOf(in).schema != newSchema
		case host.StepHold, host.StepStop, host.StepRecall:
			if w.unholdable == h.m {
				r.Failure = "read-only file system"
				return
			}
			in.held = true
			in.stopped = in.stopped || o.Step != host.StepHold
		case host.StepTry, host.StepStart:
			w.release(in, image)
		}
	})
	return r, err
}

// release ends the hold of an instance, and starts it unless it runs that image.
func (w *world) release(in *instance, image string) {
	in.held = false
	if !in.stopped && in.image == image && in.flaw != failsStart {
		return
	}
	if in.image != image {
		in.kept, in.image = in.image, image
	}
	in.stopped = false
	w.start(in, 0)
	converting := func(peer *instance) bool { return peer != in && peer.runs() && peer.flaw != failsStart }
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
	in.stopped = in.held
	w.start(in, time.Until(m.returns))
}
