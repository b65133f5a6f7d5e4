package simulation

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/model"
)

// This file models the databases of a service, and judges the attempts at its migrations. The judge reads the
// simulated hosts, and none of the records about attempts.

// database is the data of one cluster of the service.
type database struct {
	content                // in the stories of outages
	done    map[string]int // by migration, the successes in the current run
	killed  bool           // the last attempt was cut off, and no operator has acted since
}

// migrationProcess is an attempt on a host. It outlives the daemon, but not a reboot.
type migrationProcess struct {
	order   host.AttemptOrder
	on      *instance
	ends    time.Time
	failure *model.AttemptFailure
	gone    bool
	skipped bool
	leaves  *schema // the result of an offline migration or its undo
}

// dataWorld is the part of the world that only the stories of migrations have.
type dataWorld struct {
	databases map[string]*database // by cluster
	processes []*migrationProcess
	takes     time.Duration // one attempt
	failures  int           // the number of attempts that are still to exit with an error
	checked   bool          // the migrations of the serving phases have checks
	// asksOldCode is set if the commands run the installed version, which has no work to do.
	asksOldCode bool
}

func (w *world) databaseOf(in *instance) *database {
	name := cmp.Or(in.database, in.cluster)
	if w.databases[name] == nil {
		w.databases[name] = &database{done: map[string]int{}}
	}
	return w.databases[name]
}

// askCheck answers the check of a migration on the database of an instance.
func (w *world) askCheck(in *instance, migration string) host.Result {
	if len(w.runningMigrations()) > 0 {
		w.fail("%s asks a check while an attempt runs", in.host.id)
	}
	db := w.databaseOf(in)
	switch {
	case w.hasOutages():
		return host.Result{Pending: db.schema != newSchema}
	case w.asksOldCode && w.isOld(in):
		return host.Result{}
	case w.checked:
		return host.Result{Pending: db.done[migration] == 0}
	}
	return host.Result{Pending: true, NoCheck: true}
}

// runningMigrations ends the attempts whose time is over, and returns the others.
func (w *world) runningMigrations() (running []*migrationProcess) {
	for _, p := range w.processes {
		switch {
		case p.gone:
		case time.Now().Before(p.ends):
			running = append(running, p)
		default:
			p.gone = true
			if p.failure == nil && !p.order.Undo {
				w.databaseOf(p.on).done[p.order.Migration]++
			}
			if p.failure == nil && p.leaves != nil {
				w.databaseOf(p.on).schema = *p.leaves
			}
		}
	}
	return running
}

func (w *world) killMigration(p *migrationProcess) {
	p.gone = true
	p.failure = &model.AttemptFailure{Reason: "killed"}
	w.databaseOf(p.on).killed = true
}

// Advance implements host.Attempts.
func (h fakeHost) Advance(ctx context.Context, service, image string,
	o host.AttemptOrder) (s host.AttemptState, err error) {
	w := h.w
	err = h.with(ctx, service, func(in *instance) {
		w.runningMigrations()
		i := slices.IndexFunc(w.processes, func(p *migrationProcess) bool {
			return p.order.ID == o.ID && p.on == in
		})
		switch {
		case i >= 0:
			p := w.processes[i]
			if o.Stop && !p.gone {
				w.killMigration(p)
			}
			s = host.AttemptState{Gone: p.gone, Skipped: p.skipped, Failure: p.failure}
		case o.Start && w.pipelines != nil:
			w.migrateForTeam(in, image, o.Migration)
			s = host.AttemptState{Gone: true}
		case o.Start && w.hasOutages():
			w.startConversion(in, o)
		case o.Start:
			w.startMigration(in, image, o)
		default:
			s = host.AttemptState{Gone: true, Failure: &model.AttemptFailure{Reason: "not started"}}
		}
	})
	return s, err
}

func (w *world) startMigration(in *instance, image string, o host.AttemptOrder) {
	w.note(in.host.id, "host migrate", o.Migration)
	p := &migrationProcess{order: o, on: in, ends: time.Now().Add(w.takes)}
	if w.checked && !w.askCheck(in, o.Migration).Pending {
		p.gone, p.skipped = true, true
		w.processes = append(w.processes, p)
		return
	}
	w.checkAttempt(in, image, model.MigrationPhase(o.Migration))
	if contract := o.Migration == string(model.Contract); o.BackUp != contract {
		w.fail("%s runs %s, and a backup before it is %t", in.host.id, o.Migration, o.BackUp)
	}
	if w.failures > 0 {
		w.failures--
		p.failure = &model.AttemptFailure{Reason: "exit status 1", Retry: true}
	}
	w.processes = append(w.processes, p)
}

// checkAttempt judges the start of an attempt. Each migration is named after its phase.
func (w *world) checkAttempt(in *instance, image string, phase model.MigrationPhase) {
	db, id := w.databaseOf(in), in.host.id
	beside := slices.ContainsFunc(w.runningMigrations(), func(p *migrationProcess) bool {
		return p.on.cluster == in.cluster
	})
	oldCode := slices.ContainsFunc(w.peers(in), func(peer *instance) bool { return peer.image != image })
	up := w.Default()
	switch {
	case beside:
		w.fail("%s begins %s while another attempt runs", id, phase)
	case db.killed:
		w.fail("%s begins %s by itself after an attempt was killed", id, phase)
	case db.done[string(phase)] > 0:
		w.fail("%s runs %s a second time", id, phase)
	case phase != model.Expand && oldCode:
		w.fail("%s runs %s while a host of its cluster has the old version", id, phase)
	case phase == model.Contract && db.done[string(model.Migrate)] == 0:
		w.fail("%s runs contract before migrate", id)
	case up == nil: // an operator has asked for it after the run
	case rowOf(up, w.services[0].Name, in.host).Step == model.StepExcluded:
		w.fail("%s runs %s, and is not in the run", id, phase)
	case up.Completed != (phase == model.Contract):
		w.fail("%s runs %s on the wrong side of the completion", id, phase)
	}
}

// checkExpanded judges a switch to the new version.
func (w *world) checkExpanded(in *instance, image string) {
	w.runningMigrations()
	forward := w.databases != nil && !w.hasOutages() && !w.asksOldCode && versionOf(image) == w.Default().Archive.Version
	if forward && w.databaseOf(in).done[string(model.Expand)] == 0 {
		w.fail("%s starts the new version before expand", in.host.id)
	}
}

// checkMigrated requires that the data of a cluster has had exactly these phases, once each.
func (w *world) checkMigrated(cluster string, phases ...model.MigrationPhase) {
	w.runningMigrations()
	db := w.databaseOf(&instance{cluster: cluster})
	for _, phase := range model.MigrationPhases() {
		if n := db.done[string(phase)]; n > 1 || slices.Contains(phases, phase) != (n == 1) {
			w.fail("the cluster %q has had %s %d times", cluster, phase, n)
		}
	}
}
