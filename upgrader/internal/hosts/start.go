package hosts

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/readiness"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/start"
)

// attempt is a patch or a reboot that has run its preflight checks, but is not recorded yet.
type attempt struct {
	ledger.Picture // with the run as its Upgrade
	found          []model.Finding
	beside         []string // see start.Admit
}

// check builds the record of a run and collects its findings. order.Only holds names or IDs.
func (s *Service) check(ctx context.Context, order model.HostRun, o start.Request, by string) (a attempt, err error) {
	if !o.At.IsZero() {
		return a, model.Problemf(model.Refused, "run option at: a %s cannot be given a start time: use --window, or `theseus host schedule`", order.Noun())
	}
	if a.Picture, err = s.look(); err != nil {
		return a, err
	}
	if order.RestartOthers && a.Cluster.Level < fsm.WholeHostLevel {
		return a, tooNew("--restart-others", a.Cluster)
	}
	if order.Undo && a.Cluster.Level < fsm.WholeHostLevel {
		return a, tooNew("an undo", a.Cluster)
	}
	if order.Only, err = findAll(a.Picture, order.Only); err != nil {
		return a, err
	}
	id, now := fsm.New(fsm.OpHostsStart, nil).ID, ledger.Stamp()
	digest := sha256.Sum256([]byte(id)) // identifies the run; it is not the digest of a file
	archive := model.Archive{Digest: hex.EncodeToString(digest[:]), Images: map[string]string{}}
	if order.Offline {
		if archive, err = stagedDebs(ctx, a.Targeted(ctx).Upgrade, order); err != nil {
			return a, err
		}
	}
	archive.Hosts = &order
	up := &model.Upgrade{ID: id, Phase: model.PhaseStaged, By: by, Since: now, Staged: now, Archive: archive}
	up.Members = rollout.HostRows(up, a.Members, nil, now)
	a.Picture, a.beside, err = start.Admit(a.For(up), o)
	if err != nil {
		return a, err
	}
	options, found, err := s.Checker.Obstacles(ctx, a.Picture, o, readiness.Quickly)
	up.Options, up.Members = options, start.RowsFor(a.Picture, options)
	a.found = found
	return a, err
}

// stagedDebs returns the staged package of debs. It fails if none is staged, or if the request names a
// different one. up may be nil.
func stagedDebs(ctx context.Context, up *model.Upgrade, order model.HostRun) (model.Archive, error) {
	switch {
	case order.Security:
		return model.Archive{}, model.Problemf(model.Malformed, "option \"security\": a package of debs does not say which of its debs are security updates: leave this option out")
	case !kind.Of(up).TakesHost || !up.Archive.Hosts.Offline:
		return model.Archive{}, model.Problemf(model.NotFound, "no package of debs is staged: use `theseus host patch FILE`, or stage it first")
	}
	return up.Archive, target.CheckRun(ctx, up)
}

// Plan is the dry run of Start. The hosts refresh their package lists, and keep no download.
func (s *Service) Plan(ctx context.Context, order model.HostRun, options []byte) (plan model.HostPlan, err error) {
	o, err := start.Parse(options, time.Now())
	if err != nil {
		return plan, err
	}
	a, err := s.check(ctx, order, o, "")
	if err != nil {
		return plan, err
	}
	if preflight.Refuse(a.found) == nil {
		plan = s.Agents.PlanHosts(ctx, a.Picture)
		a.found = slices.DeleteFunc(a.found, func(f model.Finding) bool { return f.Name == preflight.HeldUp }) // the plan has them anew
	}
	schedules, err := s.readSchedules()
	if err != nil {
		return plan, err
	}
	a.found = append(a.found, skippedFirst(a.Picture, schedules)...)
	plan.Findings = append(append([]model.Finding{}, a.found...), plan.Findings...)
	plan.OK, plan.Hosts = preflight.Refuse(plan.Findings) == nil, append([]model.PlannedHost{}, plan.Hosts...)
	return plan, nil
}

// Start starts a patch or a reboot, with the same run options as an upgrade. It replaces a failed patch or
// reboot of the same hosts.
func (s *Service) Start(ctx context.Context, order model.HostRun, options []byte, by string) error {
	_, err := s.StartRun(ctx, order, options, by)
	return err
}

// StartRun is like Start, and returns the ID of the run.
func (s *Service) StartRun(ctx context.Context, order model.HostRun, options []byte, by string) (id string, err error) {
	o, err := start.Parse(options, time.Now())
	if err != nil {
		return "", err
	}
	return s.start(ctx, order, o, by, fsm.HostsStart{})
}

// start implements StartRun. For a scheduled patch, c names the schedule and the end of its window.
func (s *Service) start(ctx context.Context, order model.HostRun, o start.Request, by string, c fsm.HostsStart) (id string, err error) {
	return start.Racing(func() (string, error) {
		a, err := s.check(ctx, order, o, by)
		if err = cmp.Or(err, preflight.Refuse(a.found)); err != nil {
			return "", err
		}
		c.Upgrade, c.Beside = *a.Upgrade, a.beside
		c.Note = start.Note(a.Picture, a.Upgrade.Options, by) + start.Accepted(by, a.found)
		return c.Upgrade.ID, s.ledger().Propose(ctx, fsm.OpHostsStart, c)
	})
}
