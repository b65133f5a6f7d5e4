package main

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const (
	size           = 3                // voters
	maxSize        = 7                // members, with observers
	runTimeout     = 8 * time.Minute  // timeout of a run, plus one attempt to stage
	endTimeout     = 3 * time.Minute  // from the removal of the last fault to the end, on a busy machine
	controlTimeout = 10 * time.Second // timeout for a scenario's control requests
)

// clusterRun is the subject of an upgrade or a restart: a cluster of processes, and its faults.
type clusterRun struct {
	scenario
	artifacts *artifacts
	net       network
	dir       string
	bin       string // directory of the old build
	file      string // the archive
	loadSeed  uint64
	c         *lab.Cluster
	w         *watch
	l         *load
	journal   *journal
}

func (o options) newClusterRun(a *artifacts, s scenario, place, n int) *clusterRun {
	if s.power != nil {
		s.power.skipSyncOf = o.skipSyncOf
	}
	return &clusterRun{scenario: s, artifacts: a, net: network{place, s.members}, dir: filepath.Join(a.builder.Dir, "runs", fmt.Sprint(n)),
		loadSeed: o.seed + uint64(n), journal: &journal{targets: map[string]bool{}, down: map[string]time.Time{}}}
}

func (t *clusterRun) build(ctx context.Context) (limit time.Duration, err error) {
	limit = runTimeout + t.stageTimeout
	if t.bin, err = t.artifacts.builder.Binaries(ctx, t.old); err != nil {
		return limit, err
	}
	if t.file, err = t.goodPackage(ctx); err != nil || !t.bad() {
		return limit, err
	}
	switch { // the bad package is staged first
	case t.service != nil:
		t.file, err = t.servicePackage(ctx, kvNew, t.service.fault)
	case t.archive != nil:
		t.file, err = t.archive(ctx, t.artifacts)
	default:
		t.file, err = t.pack(ctx, t.next)
	}
	return limit, err
}

// goodPackage returns the package that every member must run in the end.
func (t *clusterRun) goodPackage(ctx context.Context) (string, error) {
	if t.service != nil {
		return t.servicePackage(ctx, kvNew, "")
	}
	return t.pack(ctx, t.good())
}

// pack returns a package of b with the scenario's migration, if any.
func (t *clusterRun) pack(ctx context.Context, b lab.Build) (string, error) {
	if t.migration != "" {
		return t.artifacts.moving(ctx, b, t.migration)
	}
	return t.artifacts.archive(ctx, b)
}

func (t *clusterRun) setUp(ctx context.Context) (err error) {
	if err := t.startCluster(ctx); err != nil {
		return fmt.Errorf("make the cluster: %w", err)
	}
	if err := t.seed(ctx); err != nil {
		return err
	}
	if t.service != nil {
		if err := t.startService(ctx); err != nil {
			return fmt.Errorf("start the service: %w", err)
		}
	}
	if t.before != nil {
		if err := t.before(ctx, t); err != nil {
			return err
		}
	}
	if t.l, err = startLoad(ctx, t.c, t.loadSeed); err != nil {
		return err
	}
	t.w = startWatch(ctx, t)
	return nil
}

func (t *clusterRun) play(ctx context.Context) (outcome string, err error) {
	if t.turns != nil && t.turns.command != nil {
		outcome, err = t.operate(ctx)
	} else {
		outcome, err = t.upgrade(ctx)
	}
	if err == nil && t.verdict == finishes && outcome != "finished" {
		err = fmt.Errorf("the upgrade ended %s, although the fault should not affect it", outcome)
	}
	interrupted := t.verdict == recovers && !strings.HasSuffix(outcome, "finished")
	if err == nil && (interrupted || t.verdict == stays) {
		outcome, err = t.retryWithoutFaults(ctx, outcome)
	}
	if err != nil {
		err = fmt.Errorf("%w; last status: %s", err, t.describeStatus())
	}
	return outcome, err
}

// startCluster starts the scenario's cluster.
func (t *clusterRun) startCluster(ctx context.Context) error {
	key, err := t.artifacts.key(ctx)
	if err != nil {
		return err
	}
	if err := t.net.create(); err != nil {
		return err
	}
	t.c, err = lab.Start(ctx, lab.Plan{Dir: t.dir, Bin: t.bin, Size: t.members, Voters: size, TrustedKey: key + ".pub", Prepare: func(m *lab.Member) error {
		t.net.attach(m)
		if t.service != nil {
			if err := lab.WithServices(m); err != nil {
				return err
			}
		}
		if t.power != nil {
			return t.power.install(t.net.of(m), m)
		}
		if t.prepare == nil {
			return nil
		}
		return t.prepare(m)
	}})
	if err == nil && t.leader != 0 {
		err = t.c.Transfer(ctx, t.c.Members[t.leader])
	}
	return err
}

// upgrade stages and starts the upgrade while injecting faults, and waits for it to end.
func (t *clusterRun) upgrade(ctx context.Context) (outcome string, err error) {
	over, stop := context.WithCancel(ctx)
	defer stop()
	struck, done := make(chan error, 1), make(chan struct{})
	begin := sync.OnceFunc(func() {
		go func() {
			struck <- t.injectFaults(over)
			close(done)
		}()
	})
	if t.early {
		begin()
	}
	outcome, err = t.stageAndStart(ctx)
	begin()
	if err == nil && outcome == "" && !t.controls {
		outcome, err = t.ends(ctx, done)
	}
	if t.controls {
		t.awaitControls(over, done)
	}
	stop()
	if err := errors.Join(err, <-struck, t.heal(ctx)); err != nil || outcome == "refused" {
		return outcome, err
	}
	return t.ends(ctx, done) // the last action may have changed the outcome
}

// awaitControls waits until the scenario has sent all its control requests, or no longer can.
func (t *clusterRun) awaitControls(ctx context.Context, done <-chan struct{}) {
	select {
	case <-done:
	case <-time.After(controlTimeout):
	case <-ctx.Done():
	}
}

// stageAndStart stages and starts the upgrade, retrying while faults are active. It returns the outcome
// "refused" if a bad package was correctly refused.
func (t *clusterRun) stageAndStart(ctx context.Context) (outcome string, err error) {
	if refused, err := t.staged(ctx, t.file); err != nil || refused {
		return "refused", err
	}
	if t.between != nil {
		if err := t.between(ctx, t); err != nil {
			return "", err
		}
	}
	return "", t.started(ctx, t.options)
}

func (t *clusterRun) staged(ctx context.Context, file string) (refused bool, err error) {
	upgraded := false
	err = lab.Until(ctx, "the archive to be staged", func() (bool, error) {
		ask, cancel := context.WithTimeout(ctx, t.stageTimeout)
		defer cancel()
		a, err := t.c.Stage(ask, t.c.Members[t.via], file)
		if err != nil {
			return false, err
		}
		refused = a.Status == http.StatusUnprocessableEntity && t.verdict == stays && t.service == nil
		if a.Status == http.StatusOK || a.Status == http.StatusCreated || refused {
			t.journal.note("stage: %d %.200s", a.Status, a.Body)
			return true, nil
		}
		t.journal.note("stage: %d %.300s", a.Status, a.Body)
		if strings.Contains(string(a.Body), "every member runs this build") || strings.Contains(string(a.Body), "every host runs this package") {
			upgraded = true
			return true, nil
		}
		return t.isOver(ctx), fmt.Errorf("stage: %d %.300s", a.Status, a.Body)
	})
	if upgraded {
		return false, errAlreadyUpgraded
	}
	return refused, err
}

// errAlreadyUpgraded means that the upgrade finished before it was unstaged.
var errAlreadyUpgraded = errors.New("every member runs the archive's build already")

// started sends concurrent start requests through the scenario's members.
func (t *clusterRun) started(ctx context.Context, options string) error {
	return lab.Until(ctx, "the upgrade to start", func() (bool, error) {
		answers := make(chan error, t.starts+1)
		for i := range t.starts + 1 {
			go func() {
				ask, cancel := context.WithTimeout(ctx, 20*time.Second)
				defer cancel()
				answers <- t.c.Run(ask, t.c.Members[(t.via+i)%size], options)
			}()
		}
		var errs []error
		for range t.starts + 1 {
			errs = append(errs, <-answers)
		}
		took := slices.Contains(errs, nil)
		t.journal.note("start: %v", errs)
		return took || t.isOver(ctx), errors.Join(errs...)
	})
}

// isOver reports whether the upgrade has already started or was cleared by the scenario.
func (t *clusterRun) isOver(ctx context.Context) bool {
	outcome, _, err := t.look(ctx, t.c.Members[(t.via+1)%size])
	return err == nil && (outcome == "working" || outcome == "finished" || outcome == "cleared" && t.clears)
}

// look returns m's status of the upgrade: staged, working, paused, completing, finished, failed or cleared.
func (t *clusterRun) look(ctx context.Context, m *lab.Member) (outcome string, s lab.Status, err error) {
	ask, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	s, err = t.c.Status(ask, m)
	var refusal *model.Error
	switch {
	case errors.As(err, &refusal) && refusal.Code == http.StatusNotFound:
		return "cleared", s, nil
	case err != nil:
		return "", s, err
	case s.Status == "finished" && !s.Completed:
		return "completing", s, nil
	case s.Status == "working" && s.WaitingFor != nil && strings.Contains(s.WaitingFor.What, "before the point of no return"):
		return "completing", s, nil
	case s.Status == "working" && s.Paused != nil && s.Working == "":
		return "paused", s, nil
	}
	return s.Status, s, nil
}

// ends waits until all members see the upgrade end. The timeout starts when healed is closed, since progress
// is not guaranteed during a fault.
func (t *clusterRun) ends(ctx context.Context, healed <-chan struct{}) (outcome string, err error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	go func() {
		select {
		case <-healed:
		case <-ctx.Done():
		}
		if sleep(ctx, endTimeout) {
			cancel(fmt.Errorf("the upgrade did not end within %s", endTimeout))
		}
	}()
	err = lab.Until(ctx, "the upgrade to end", func() (bool, error) {
		outcome = ""
		for _, m := range t.c.Members {
			one, s, err := t.look(ctx, m)
			if err != nil {
				return false, err
			}
			t.resumeUpgrade(ctx, m, one)
			if !slices.Contains(t.allowed(), one) || outcome != "" && one != outcome {
				return false, fmt.Errorf("%s reports %s, waiting for %+v", m.Name, one, s.WaitingFor)
			}
			outcome = one
		}
		return true, nil
	})
	return outcome, err
}

// resumeUpgrade resumes an upgrade that a scenario left paused or held.
func (t *clusterRun) resumeUpgrade(ctx context.Context, m *lab.Member, outcome string) {
	path := map[string]string{"paused": resumePath, "completing": completePath}[outcome]
	if (t.controls || t.migration != "") && path != "" {
		a, err := t.c.Do(ctx, m, lab.Request{Method: "POST", Path: path})
		t.journal.note("POST %s: %d %.100s %v", path, a.Status, a.Body, err)
	}
}

func (t *clusterRun) allowed() []string {
	some := []string{"failed"}
	if t.verdict == recovers || t.verdict == finishes {
		some = append(some, "finished")
	}
	if t.verdict == halts {
		some = append(some, "paused")
	}
	if t.clears {
		some = append(some, "cleared")
	}
	return some
}

// retryWithoutFaults upgrades again without faults. A good build must then reach every member, even after a bad one was
// tried.
func (t *clusterRun) retryWithoutFaults(ctx context.Context, outcome string) (string, error) {
	t.verdict, t.starts, t.clears = recovers, 0, false
	if t.turns != nil {
		t.turns.failures++
	}
	if err := t.checkUnchanged(ctx, outcome); err != nil {
		return outcome, err
	}
	if t.restage || t.bad() || outcome == "cleared" {
		err := t.restageGood(ctx, outcome)
		if errors.Is(err, errAlreadyUpgraded) {
			return outcome, nil
		}
		if err != nil {
			return outcome, err
		}
	}
	if err := t.started(ctx, `{"probation":"0s","deadline":"30s","force":true}`); err != nil {
		return outcome, err
	}
	noFaults := make(chan struct{})
	close(noFaults)
	end, err := t.ends(ctx, noFaults)
	if err == nil && end != "finished" {
		err = fmt.Errorf("without faults, a good build ended %s", end)
	}
	return outcome + ", then " + end, err
}

// checkUnchanged checks that a bad build left every member unchanged.
func (t *clusterRun) checkUnchanged(ctx context.Context, outcome string) error {
	if !t.bad() {
		return nil
	}
	if err := t.ready(ctx); err != nil {
		return err
	}
	if t.service != nil {
		return t.serviceRuns(ctx, outcome, kvOld)
	}
	return t.run(ctx, outcome, t.old)
}

// restageGood unstages the upgrade and stages the good build.
func (t *clusterRun) restageGood(ctx context.Context, outcome string) error {
	if outcome == "failed" {
		err := lab.Until(ctx, "the failed upgrade to be deleted", func() (bool, error) {
			a, err := t.c.Unstage(ctx, t.c.Members[t.via])
			return err == nil && (a.Status == http.StatusOK || a.Status == http.StatusNotFound), err
		})
		if err != nil {
			return err
		}
	}
	file, err := t.goodPackage(ctx)
	if err != nil {
		return err
	}
	_, err = t.staged(ctx, file)
	return err
}

// good returns the working build with the same version as the bad one.
func (t *clusterRun) good() lab.Build {
	if t.bad() {
		return v110
	}
	return t.next
}

func (t *clusterRun) bad() bool {
	return t.next.Fault != "" || t.archive != nil || t.service != nil && t.service.fault != ""
}

func (t *clusterRun) cleanUp(r result) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if t.c != nil {
		t.resumeAll()
		err = t.c.Close(ctx)
		if s := t.service; s != nil && s.kv != nil {
			if s.load != nil {
				s.load.Stop()
			}
			err = errors.Join(err, s.kv.Close(ctx))
		}
		if r.logs != "" {
			err = errors.Join(err, t.keepLogs(r.logs))
		}
		for _, m := range t.c.Members {
			unmount(m)
		}
	}
	t.net.drop()
	return errors.Join(err, os.RemoveAll(t.dir))
}

func (t *clusterRun) keepLogs(dir string) (err error) {
	texts := map[string]string{"run.txt": t.runLog()}
	keep := func(name, file string) {
		raw, failure := os.ReadFile(file)
		texts[name] = string(raw)
		err = errors.Join(err, failure)
	}
	for _, m := range t.c.Members {
		keep(m.Name+".log", m.Log())
		if t.service != nil {
			keep(m.Name+"-kv.log", filepath.Join(m.Dir, "kv.log"))
		}
	}
	return errors.Join(err, writeLogs(dir, texts))
}
