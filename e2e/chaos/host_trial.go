package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// hostTrial is one run on hosts.
type hostTrial struct {
	hostScenario
	*hostSet
	artifacts *artifacts
	journal   journal
	n         int
	limit     time.Duration

	boots      []int         // the number of boots of each host at the start, plus the boots that the fault caused
	started    chan struct{} // closed when the first operation has begun
	begin      func()        // closes started
	poweredOff *lab.Host     // the target of a power cut
	injected   atomic.Bool   // the fault was injected before the operations ended
	healed     chan struct{} // closed when the fault is over
	resume     string        // the route that ends the fault pause
	repeats    atomic.Int32  // how many of several runs have failed
}

// tryHosts executes a run on a set of hosts. It boots the set if needed, and discards it after a violation.
func (o options) tryHosts(ctx context.Context, a *artifacts, set *hostSet, s hostScenario, r result) result {
	t := &hostTrial{hostScenario: s, hostSet: set, artifacts: a, n: r.n, limit: o.hostLimit,
		started: make(chan struct{}), healed: make(chan struct{})}
	t.begin = sync.OnceFunc(func() { close(t.started) })
	err := set.boot(ctx, a, s.estate(), o.excess)
	began := time.Now()
	switch {
	case err != nil:
		r.outcome = "not begun"
	case s.estate():
		r.outcome, err = t.playEstate(ctx)
	default:
		r.outcome, r.requests, err = t.play(ctx)
	}
	r.took = time.Since(began)
	if set.Network != nil && (err != nil || o.all) {
		r.logs = o.logDir(r.n)
		err = errors.Join(err, t.keepLogs(r.logs))
	}
	if set.runs++; err != nil || set.runs == runsPerSet && !s.estate() {
		err = errors.Join(err, set.close())
	}
	if err != nil {
		r.violations = []string{err.Error()}
	}
	return r
}

// play executes a run while a client writes through each host. It also returns the number of acknowledged writes.
func (t *hostTrial) play(ctx context.Context) (outcome string, writes int, err error) {
	ctx, cancel := context.WithTimeoutCause(ctx, t.limit, fmt.Errorf("the run took longer than %s", t.limit))
	defer cancel()
	err = t.Each(ctx, fmt.Sprint("theseus host enable --undo=", t.undo))
	if err == nil && t.update != "" {
		err = t.publish(ctx, t.artifacts, t.update, fmt.Sprintf("1.%d.0", t.n))
	}
	if err = errors.Join(err, t.ClearEvents()); err != nil {
		return "not begun", 0, err
	}
	var clients []*lab.KVLoad
	for _, h := range t.KV().Hosts {
		clients = append(clients, (&lab.KV{Hosts: []*lab.KVHost{h}}).StartLoad(ctx, size*pace))
	}
	t.countBoots()
	outcome, err = t.operateWithFault(ctx)
	if err == nil && outcome == string(model.OutcomeFailed) {
		if err = t.retry(ctx); err == nil {
			outcome += ", then completed"
		}
	}
	if err == nil {
		err = t.checkEnd(ctx)
	}
	for _, c := range clients {
		c.Stop()
		if writes += c.Acknowledged; err == nil {
			err = c.Lost(ctx)
		}
	}
	if err == nil && writes == 0 {
		err = errors.New("kv acknowledged no write")
	}
	if !t.injected.Load() {
		outcome += ", no fault"
	}
	return outcome, writes, errors.Join(err, t.checkEvents())
}

// operateWithFault runs the operations to their end, injects the fault meanwhile, and removes it.
func (t *hostTrial) operateWithFault(ctx context.Context) (outcome string, err error) {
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
func (t *hostTrial) retry(ctx context.Context) error {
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

func (t *hostTrial) countBoots() {
	t.boots = nil
	for _, h := range t.Hosts {
		t.boots = append(t.boots, h.Boots())
	}
}

// keepLogs writes the harness's notes, the events, the status of the last runs, and the journals of the hosts to dir.
func (t *hostTrial) keepLogs(dir string) error {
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
	err = os.MkdirAll(dir, 0o755)
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return err
}
