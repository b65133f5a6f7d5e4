package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// hostRun is the subject of patches, reboots and maintenances: a set of hosts, and its fault.
type hostRun struct {
	hostScenario
	*hostSet
	artifacts *artifacts
	journal   journal
	n         int
	limit     time.Duration
	excess    int           // see installEstate
	clients   []*lab.KVLoad // one for each host; an estate has none

	boots      []int         // the number of boots of each host at the start, plus the boots that the fault caused
	started    chan struct{} // closed when the first operation has begun
	begin      func()        // closes started
	poweredOff *lab.Host     // the target of a power cut
	injected   atomic.Bool   // the fault was injected before the operations ended
	healed     chan struct{} // closed when the fault is over
	resume     string        // the route that ends the fault pause
	repeats    atomic.Int32  // how many of several runs have failed
}

func (o options) newHostRun(a *artifacts, s hostScenario, set *hostSet, n int) *hostRun {
	t := &hostRun{hostScenario: s, hostSet: set, artifacts: a, n: n, limit: o.hostLimit, excess: o.excess,
		started: make(chan struct{}), healed: make(chan struct{})}
	t.begin = sync.OnceFunc(func() { close(t.started) })
	return t
}

// version is that of the run's update.
func (t *hostRun) version() string { return fmt.Sprintf("1.%d.0", t.n) }

func (t *hostRun) build(ctx context.Context) (time.Duration, error) {
	return t.limit, t.boot(ctx, t.artifacts, t.workload(), t.excess)
}

func (t *hostRun) workload() workload {
	switch {
	case t.estate():
		return withEstate
	case t.outage != nil:
		return withTill
	}
	return withKV
}

func (t *hostRun) setUp(ctx context.Context) error {
	if err := t.offerUpdate(ctx); err != nil {
		return err
	}
	t.countBoots()
	if err := t.ClearEvents(); err != nil || t.estate() {
		return err
	}
	for _, h := range t.KV().Hosts {
		t.clients = append(t.clients, (&lab.KV{Hosts: []*lab.KVHost{h}}).StartLoad(ctx, size*pace))
	}
	return nil
}

func (t *hostRun) offerUpdate(ctx context.Context) error {
	if t.estate() {
		return t.apt.Publish(ctx, lab.IdleDeb("app", t.version(), map[update]string{needsReboot: lab.NeedsReboot}[t.update]))
	}
	if err := t.Each(ctx, fmt.Sprint("theseus host enable --undo=", t.undo)); err != nil || t.update == "" {
		return err
	}
	return t.publish(ctx, t.artifacts, t.update, t.version())
}

func (t *hostRun) play(ctx context.Context) (outcome string, err error) {
	outcome, err = t.operateWithFault(ctx)
	if err == nil && outcome == string(model.OutcomeFailed) { // the runs of an estate have been repeated already
		if err = t.retry(ctx); err == nil {
			outcome += ", then completed"
		}
	}
	if !t.injected.Load() {
		outcome += ", no fault"
	}
	return outcome, err
}

// cleanUp discards the hosts after a violation, and otherwise leaves them to the next run.
func (t *hostRun) cleanUp(r result) (err error) {
	if t.Network != nil && r.logs != "" {
		err = t.keepLogs(r.logs)
	}
	t.runs++
	worn := t.runs == runsPerSet && !t.estate()
	if err != nil || len(r.violations) > 0 || worn {
		err = errors.Join(err, t.close())
	}
	return err
}

// operateWithFault runs the operations to their end, injects the fault meanwhile, and removes it.
func (t *hostRun) operateWithFault(ctx context.Context) (outcome string, err error) {
	if t.gate != "" && t.turn == 0 && !t.undo {
		if err := t.CloseGate(t.gate); err != nil {
			return "not begun", err
		}
	}
	operating, end := context.WithCancel(ctx)
	defer end()
	var faultErr error
	var fault, operations sync.WaitGroup
	fault.Go(func() {
		defer close(t.healed)
		faultErr = t.strike(ctx, operating)
	})
	errs := make([]error, len(t.maintenances))
	for i, m := range t.maintenances {
		operations.Go(func() { errs[i] = t.maintain(ctx, m) })
	}
	outcome = string(model.OutcomeCompleted)
	if t.estate() {
		outcome, err = t.runTogether(ctx)
	} else if t.update != "" || len(t.reboot) > 0 {
		var s lab.Status
		if s, err = t.run(ctx, t.update == breaksKV); err == nil {
			outcome, err = string(s.Outcome), t.checkOutcome(s)
		}
	}
	operations.Wait()
	end()
	fault.Wait()
	return outcome, errors.Join(append(errs, err, faultErr)...)
}

// retry repeats a failed patch or reboot without a fault. A good update replaces a broken one.
func (t *hostRun) retry(ctx context.Context) error {
	if t.update == breaksKV {
		if err := errors.Join(t.checkContained(ctx), t.publish(ctx, t.artifacts, restartsKV, fmt.Sprintf("1.%d.1", t.n))); err != nil {
			return err
		}
	}
	if len(t.reboot) > 0 { // a new run reboots its hosts again
		if err := t.checkReboots(0); err != nil {
			return err
		}
		t.countBoots()
	}
	s, err := t.run(ctx, false)
	if err == nil && s.Outcome != model.OutcomeCompleted {
		err = fmt.Errorf("without a fault, the run ended %s: %s", s.Outcome, s.Final)
	}
	return err
}

func (t *hostRun) countBoots() {
	t.boots = nil
	for _, h := range t.Hosts {
		t.boots = append(t.boots, h.Boots())
	}
}

// keepLogs writes the harness's notes, the events, the status of the last runs, and the journals of the hosts to dir.
func (t *hostRun) keepLogs(dir string) error {
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	events, err := t.Events()
	files := map[string]string{"run.txt": fmt.Sprintf("%s\n\nevents (error: %v):\n%v\n", &t.journal, err, events)}
	if t.api != nil {
		files["status.txt"] = t.describeRuns(ctx)
	}
	for _, h := range t.Hosts {
		out, err := h.Run(ctx, "journalctl --merge --output short-precise --lines 3000; cat /var/lib/theseus-patch/current/install.log || true")
		files[h.Name+".log"] = fmt.Sprintf("%s\n(error: %.200v)\n", out, err)
	}
	return writeLogs(dir, files)
}
