package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// outageScenario describes a release of lab.Till with an offline migration.
type outageScenario struct {
	fault  string // as in lab.TillRelease
	writer writer
	wayOut wayOut
}

// writer takes a write during the migration, and is not started by Theseus.
type writer string

const (
	noWriter writer = "no other writer"
	byHand   writer = "a job whose hold is put back"
	remote   writer = "a writer on another machine"
)

// wayOut is an operator's choice after an outage that has failed.
type wayOut string

const (
	startAgain wayOut = "start again"
	correct    wayOut = "a corrected package"
	rollBack   wayOut = "rollback"
)

// longSilence exceeds the time for which an outage waits for a host before its migration.
const longSilence = 35 * time.Second

func drawOutage(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	o := &outageScenario{fault: one(r, []string{"", "", "exits", "breaks"}), writer: noWriter,
		wayOut: one(r, []wayOut{startAgain, correct, rollBack})}
	gates := []string{"prepare", "drain", "backup", "migrate", "migrate", "first", "others", "undrain"}
	switch o.fault {
	case "exits":
		gates = []string{"migrate", "first"}
		o.wayOut = one(r, []wayOut{correct, rollBack})
	case "breaks":
		gates = []string{"migrate", "copy", "undo", "undo", "return"}
		o.wayOut = one(r, []wayOut{correct, rollBack})
		o.writer = one(r, []writer{noWriter, byHand, remote})
	}
	h := &hostScenario{outage: o}
	fault := h.drawFault(r, gates, nil, 1)
	if h.length > 0 && r.IntN(5) == 0 {
		h.length += longSilence
		fault += " and " + longSilence.String()
	}
	s.hosts, s.what = h, fmt.Sprintf("%s, %s: %s; else %s", cmp.Or(o.fault, "good"), o.writer, fault, o.wayOut)
}

// writeOf holds the command by which each writer takes its write. The migration runs it, so that it comes in time.
var writeOf = map[writer]string{
	byHand: "cd /etc/systemd/system/worker.service.d; for f in theseus-hold-*; do cp $f new; mv new $f; done; " +
		"$THESEUS_NEW/opt/till/till job",
	remote: "$THESEUS_NEW/opt/till/till job",
}

// outageRun is the subject of the kind host-outage.
type outageRun struct{ *hostRun }

func (t outageRun) setUp(context.Context) error {
	t.countBoots()
	return t.ClearEvents()
}

func (t outageRun) play(ctx context.Context) (outcome string, err error) {
	next := lab.TillRelease{Schema: t.serving.Schema + 1, Patch: 2 * t.n, Fault: t.outage.fault}
	if t.outage.writer != noWriter {
		next.Migrations = strings.Replace(lab.TillMigration, "run: ", "run: "+writeOf[t.outage.writer]+"; ", 1)
	}
	if err := t.stage(ctx, next); err != nil {
		return "not begun", err
	}
	s, err := t.shipWithFault(ctx)
	outcome = string(s.Outcome)
	if err == nil && t.outage.writer == remote {
		err = t.till.Excuse(ctx, s.RollbackCopies)
	}
	switch {
	case err != nil:
		return outcome, err
	case s.Completed:
		t.serving = next
	case s.Final == "":
		return outcome, errors.New("the run has failed without a reason")
	case s.Back != model.BackDone:
		outcome += ", then " + string(t.outage.wayOut)
		err = t.takeWayOut(ctx, next)
	}
	if !t.injected.Load() {
		outcome += ", no fault"
	}
	if err != nil {
		return outcome, err
	}
	return outcome, t.theseus(ctx, "system", "upgrade", "unstage")
}

func (t outageRun) stage(ctx context.Context, r lab.TillRelease) error {
	file, err := t.till.Build(ctx, r)
	if err != nil {
		return err
	}
	return t.theseus(ctx, "system", "upgrade", "stage", file)
}

func (t outageRun) startStaged(ctx context.Context) error {
	return t.theseus(ctx, "system", "upgrade", "start", "--force", "--ignore=migrations", "--soak=0s",
		"--probation="+t.probation.String())
}

func (t outageRun) shipWithFault(ctx context.Context) (lab.Status, error) {
	if t.gate != "" {
		if err := t.CloseGate(t.gate); err != nil {
			return lab.Status{}, err
		}
	}
	if err := t.startStaged(ctx); err != nil {
		return lab.Status{}, err
	}
	t.begin()
	operating, end := context.WithCancel(ctx)
	var faultErr error
	var fault sync.WaitGroup
	fault.Go(func() { faultErr = t.strike(ctx, operating) })
	s, err := t.awaitRun(ctx)
	end()
	fault.Wait()
	if err := errors.Join(err, faultErr); err != nil {
		return s, err
	}
	return s, t.awaitMembers(ctx)
}

// awaitMembers waits until every member answers with a quorum.
func (t outageRun) awaitMembers(ctx context.Context) error {
	return lab.Until(ctx, "all members", func() (bool, error) {
		sleep(ctx, 4*lab.LookEvery)
		for _, h := range t.Hosts {
			status, answer, err := t.api.Send(ctx, h, "GET", "/api/v3/hosts?consistent=true", "")
			if err != nil || status != http.StatusOK {
				return false, err
			}
			var all []model.Host
			if err := json.Unmarshal(answer, &all); err != nil {
				return false, err
			}
			if slices.ContainsFunc(all, func(h model.Host) bool { return h.Offline }) {
				return false, nil
			}
		}
		return true, nil
	})
}

// rollBackWithConsent accepts the loss of writes. The judge then looks for them in the named copies.
func (t outageRun) rollBackWithConsent(ctx context.Context) error {
	if err := t.theseus(ctx, "system", "upgrade", "rollback", "--ignore=writes"); err != nil {
		return err
	}
	s, err := t.awaitRun(ctx)
	if err != nil {
		return err
	}
	return t.till.Excuse(ctx, s.RollbackCopies)
}

// takeWayOut ends a failed upgrade without a fault.
func (t outageRun) takeWayOut(ctx context.Context, next lab.TillRelease) error {
	switch t.outage.wayOut {
	case rollBack:
		return t.rollBackWithConsent(ctx)
	case correct:
		next = lab.TillRelease{Schema: next.Schema, Patch: next.Patch + 1}
		if err := t.theseus(ctx, "system", "upgrade", "unstage"); err != nil {
			return err
		}
		if err := t.stage(ctx, next); err != nil {
			return err
		}
	}
	if err := t.startStaged(ctx); err != nil {
		return err
	}
	s, err := t.awaitRun(ctx)
	if err == nil && !s.Completed {
		return fmt.Errorf("without a fault, the run ended %s: %s", s.Outcome, s.Final)
	}
	t.serving = next
	return err
}

func (t outageRun) check(ctx context.Context, r *result, whole bool) {
	if whole && t.till.Judge() == nil {
		r.judge(t.till.AwaitServing(ctx, t.serving.Version()))
		r.judge(t.api.AwaitHealthy(ctx, "till"))
	}
	r.judge(t.till.Judge())
	writes, err := t.till.Writes()
	r.judge(err)
	r.requests = writes - t.writes
	t.writes = writes
}
