// Package attempt runs one attempt at a service's migration on this host. It outlives theseusd and the helper.
//
// Advance starts a supervisor, which is this program again, and reads the files that it writes. Under systemd the
// supervisor has a transient unit. Otherwise it has a session of its own, and holds a lock for as long as it lives.
package attempt

import (
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// The files of a service's last attempt.
const (
	orderFile   = "order.json"
	stateFile   = "state.json"  // replaced while the attempt runs
	resultFile  = "result.json" // written once, at the end
	stopFile    = "stop"        // asks the supervisor to end the attempt
	begunFile   = "begun"       // keeps a supervisor that is started again from running the commands twice
	controlLock = "control.lock"
	aliveLock   = "alive.lock" // held by a supervisor without a unit
)

const controlWait = time.Minute

// order is the record of an attempt.
type order struct {
	ID        string `json:"id"`
	Migration string `json:"migration"`
	Checked   bool   `json:"checked,omitempty"`
	Undo      bool   `json:"undo,omitempty"`
	Backup    string `json:"backup,omitempty"`
	BackUp    bool   `json:"back-up,omitempty"`
	Image     string `json:"image"`
	Member    string `json:"member"`
	Boot      string `json:"boot"`
	Unit      string `json:"unit,omitempty"`
}

// place is the directory of a service's attempts. Only its owner may read it, since it holds their output.
type place struct{ records.Service }

func (p place) dir() string             { return p.File("migration") }
func (p place) file(name string) string { return p.dir() + "/" + name }

func (p place) lock(ctx context.Context) (unlock func(), err error) {
	return disk.Lock(ctx, p.file(controlLock), controlWait, "a migration of "+p.Name+" is being started")
}

// Advance implements host.Attempts.
func Advance(ctx context.Context, l records.Local, service, image string,
	o host.AttemptOrder) (host.AttemptState, error) {
	p := place{l.Service(service)}
	if _, err := p.ReadAdoption(); model.KindOf(err) == model.NotFound { // a release waits for the end of an attempt
		return ended(service + " is not adopted on this host"), nil
	}
	if err := os.MkdirAll(p.dir(), 0o700); err != nil {
		return host.AttemptState{}, err
	}
	unlock, err := p.lock(ctx)
	if err != nil {
		return host.AttemptState{}, err
	}
	defer unlock()
	last, err := disk.ReadOptional[order](p.file(orderFile))
	if err != nil {
		return host.AttemptState{}, err
	}
	alive, err := p.alive(ctx, last)
	// The process that recorded the attempt may have died before it started the supervisor.
	hasRunNothing := !alive && !disk.Exists(p.file(begunFile)) && !disk.Exists(p.file(resultFile))
	starts := o.Start && !o.Stop
	switch {
	case err != nil:
		return host.AttemptState{}, err
	case last.ID == o.ID && !(starts && hasRunNothing):
		return p.observe(last, o, alive)
	case !starts:
		return ended("this host has not started it, or has lost its record"), nil
	case alive:
		return ended("an earlier attempt at " + last.Migration + " still runs on this host: wait for its end"), nil
	}
	return p.begin(ctx, order{ID: o.ID, Migration: o.Migration, Checked: o.Checked, Undo: o.Undo, Backup: o.Backup,
		BackUp: o.BackUp, Image: image, Member: l.Member, Boot: records.BootID()})
}

// ended returns the state of an attempt after which no other may follow by itself.
func ended(reason string) host.AttemptState {
	return host.AttemptState{Gone: true, Failure: &model.AttemptFailure{Reason: reason}}
}

// notStarted returns the state of an attempt that has run no command.
func notStarted(cause error) host.AttemptState {
	s := ended("it could not be started: " + cause.Error())
	s.NotRun = true
	return s
}

// begin records an attempt, and starts its supervisor. No other attempt is alive.
func (p place) begin(ctx context.Context, o order) (host.AttemptState, error) {
	if _, _, err := p.migration(o); err != nil {
		return notStarted(err), nil
	}
	if p.hasSystemd() {
		o.Unit = UnitOf(p.Name)
	}
	for _, name := range []string{orderFile, stateFile, resultFile, stopFile, begunFile} {
		if err := durable.Remove(p.file(name)); err != nil && !errors.Is(err, os.ErrNotExist) {
			return host.AttemptState{}, err
		}
	}
	if err := disk.WriteJSON(p.file(orderFile), o); err != nil {
		return host.AttemptState{}, err
	}
	if err := p.launch(context.WithoutCancel(ctx), o); err != nil {
		// If only the answer was lost, the supervisor finds this result and runs nothing.
		return host.AttemptState{}, disk.WriteJSON(p.file(resultFile), notStarted(err))
	}
	return host.AttemptState{}, nil
}

// migration returns the migration that an order names, and the tree that has it.
func (p place) migration(o order) (manifest.Migration, records.Tree, error) {
	v, err := p.View()
	if err != nil {
		return manifest.Migration{}, records.Tree{}, err
	}
	t, err := p.Reachable(v, o.Image)
	if err != nil {
		return manifest.Migration{}, t, err
	}
	m, declared := t.Manifest.Migration(o.Migration)
	switch {
	case !declared:
		return m, t, fmt.Errorf("the tree of %s has no migration %.64q", p.Name, o.Migration)
	case o.Undo && m.Undo == "":
		return m, t, fmt.Errorf("%s has no undo command", m.Name)
	}
	return m, t, nil
}

// observe returns the state of the recorded attempt. alive was read first, so a dead supervisor's files are final.
func (p place) observe(last order, o host.AttemptOrder, alive bool) (host.AttemptState, error) {
	if alive && o.Stop {
		if err := os.WriteFile(p.file(stopFile), nil, 0o600); err != nil {
			return host.AttemptState{}, err
		}
	}
	s, _ := disk.ReadOptional[host.AttemptState](p.file(stateFile)) // it is not synced, so a crash may have damaged it
	if alive {
		return since(s, o.After), nil
	}
	if disk.Exists(p.file(resultFile)) {
		result, err := disk.ReadJSON[host.AttemptState](p.file(resultFile))
		return since(result, o.After), err
	}
	s.Gone = true
	s.Failure = &model.AttemptFailure{Reason: "its supervisor ended without a result, as when it is killed"}
	if last.Boot != records.BootID() {
		s.Failure.Reason = "its host was restarted"
	}
	return since(s, o.After), disk.WriteJSON(p.file(resultFile), s)
}

// CheckIdle returns a Conflict while an attempt runs for one of the services below root.
func CheckIdle(ctx context.Context, root string) error {
	all, err := records.ServicesBelow(root)
	if err != nil {
		return err
	}
	for _, s := range all {
		if err := CheckServiceIdle(ctx, s); err != nil {
			return err
		}
	}
	return nil
}

// CheckServiceIdle is CheckIdle for one service.
func CheckServiceIdle(ctx context.Context, s records.Service) error {
	p := place{s}
	if !disk.Exists(p.file(orderFile)) {
		return nil
	}
	unlock, err := p.lock(ctx)
	if err != nil {
		return err
	}
	defer unlock()
	last, err := disk.ReadOptional[order](p.file(orderFile))
	if err != nil {
		return err
	}
	if alive, err := p.alive(ctx, last); err != nil || !alive {
		return err
	}
	return model.Problemf(model.Conflict, "the migration %s of %s runs on this host: wait for its end, "+
		"or end its job with `theseus jobs cancel`", last.Migration, s.Name)
}
