package api

import (
	"bytes"
	"context"
	"io"
	"math"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/report"
)

const (
	bundleSeconds  = 20 // default time limit
	bundleLongest  = 600
	bundleUpgrades = 20  // past upgrades with their transcripts
	bundleActs     = 200 // lines of the audit trail
	bundleNote     = 3 * time.Second
)

// supportRoutes serves members' logs and support bundles. It works even if there is no leader or the store
// has stopped.
type supportRoutes struct {
	deps Deps
	info func() (model.Info, error)
	note func(r *http.Request, class model.AuditClass, what string) error // adds an audit line
}

func (a *API) routeSupport() {
	s := &a.support
	a.router.Handle(http.MethodGet, rest.Root+"/system/members/{name}/log",
		a.known(operator, s.ifServed(s.log)).Asks("since", "after", "level", "limit").ThatIsCostly())
	a.router.Handle(http.MethodGet, rest.Root+"/system/support-bundle", a.known(operator, s.ifServed(s.bundle)).Asks("timeout").ThatIsCostly())
}

func (a *supportRoutes) ifServed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		if a.deps.Support == nil {
			return 0, nil, model.Problemf(model.NotFound, "this server does not collect logs")
		}
		return next(h, r)
	}
}

func (a *supportRoutes) log(_ http.Header, r *http.Request) (int, any, error) {
	q, err := logQuery(r)
	if err != nil {
		return 0, nil, err
	}
	log, err := a.deps.Support.Log(r.Context(), r.PathValue("name"), q)
	return http.StatusOK, log, err
}

func logQuery(r *http.Request) (q LogQuery, err error) {
	for _, name := range []string{"since", "after"} {
		text, came, err := rest.QueryValue(r, name)
		if err != nil {
			return q, err
		}
		if !came {
			continue
		}
		at, err := time.Parse(time.RFC3339Nano, text)
		if err != nil {
			return q, model.Problemf(model.Malformed, "%s: %.64q: expected a time such as 2026-12-24T18:00:00Z", name, text)
		}
		if name == "since" {
			at = at.Add(-time.Nanosecond)
		}
		if at.After(q.After) {
			q.After = at
		}
	}
	level, came, err := rest.QueryValue(r, "level")
	if err != nil {
		return q, err
	}
	if q.Level = level; came && !slices.Contains(model.LogLevels(), level) {
		return q, model.Problemf(model.Malformed, "level: %.64q: expected one of %s", level, strings.Join(model.LogLevels(), ", "))
	}
	q.Limit, err = rest.QueryNumber(r, "limit", 0, 1, math.MaxInt)
	return q, err
}

func (a *supportRoutes) bundle(h http.Header, r *http.Request) (int, any, error) {
	seconds, err := rest.QueryNumber(r, "timeout", bundleSeconds, 1, bundleLongest)
	if err != nil {
		return 0, nil, err
	}
	file, err := a.deps.Support.Bundle(r.Context(), rest.User(r), time.Duration(seconds)*time.Second, a.parts(a.audit(r)))
	if err != nil {
		return 0, nil, err
	}
	h.Set("Content-Disposition", `attachment; filename="theseus-support.tar.gz"`)
	return http.StatusOK, rest.Download{Kind: "application/octet-stream", Size: int64(len(file)), Body: io.NopCloser(bytes.NewReader(file))}, nil
}

// audit records the request in the audit trail. A failure is not fatal, because a bundle is needed most when
// there is no quorum.
func (a *supportRoutes) audit(r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), bundleNote)
	defer cancel()
	return a.note(r.WithContext(ctx), model.AuditWork, "collected a support bundle")
}

// bundledAudit is the audit trail in a bundle.
type bundledAudit struct {
	Unrecorded string      `json:"this-bundle-is-unrecorded,omitempty"` // why this request is missing from the audit trail
	Acts       []model.Act `json:"acts"`
}

// parts lists the cluster-wide state that a bundle may contain. Add nothing that holds profiles or secrets.
func (a *supportRoutes) parts(unrecorded error) []BundlePart {
	d := a.deps
	return []BundlePart{
		JSONPart("info", "cluster version, leader and issues", local(a.info)),
		JSONPart("peers", "members with their roles and versions", d.Cluster.Peers),
		JSONPart("upgrade", "status and transcript of the current upgrade", local(a.upgrade)),
		JSONPart("runs", "status and transcript of each open run", local(a.openRuns)),
		JSONPart("history", "past upgrades", viewed(d.Store, report.History)),
		JSONPart("transcripts", "details and transcripts of the latest upgrades", local(a.latestUpgrades)),
		JSONPart("check", "findings of `theseus system upgrade check`", func(ctx context.Context) (model.CheckReport, error) { return d.Checker.Report(ctx, nil) }),
		JSONPart("verify", "findings of `theseus system upgrade verify`", d.Verifier.Verify),
		JSONPart("services", "services with version, health and drift on each host", d.Services.List),
		JSONPart("hosts", "hosts with their updates, needs and maintenance", a.hosts),
		JSONPart("patch-schedule", "the patch schedule and its last result", viewed(d.Store, (*fsm.View).PatchSchedule)),
		JSONPart("patch-schedules", "all patch schedules, including the named ones", viewed(d.Store, (*fsm.View).PatchSchedules)),
		JSONPart("features", "features, with the reason for each that is off", local(d.Status.Features)),
		JSONPart("jobs", "jobs, without their logs and checkpoints", local(a.jobs)),
		JSONPart("backups", "names and locations of backups", d.Backups.List),
		JSONPart("backup-schedule", "the backup schedule and its results", viewed(d.Store, (*fsm.View).ScheduledBackups)),
		JSONPart("troubles", "open troubles outside of upgrades", viewed(d.Store, (*fsm.View).Troubles)),
		JSONPart("notifications", "receivers and their last errors", local(d.Notifier.Receivers)),
		JSONPart("audit", "the latest lines of the audit trail", viewed(d.Store, func(v *fsm.View) (b bundledAudit, err error) {
			if unrecorded != nil {
				b.Unrecorded = unrecorded.Error()
			}
			b.Acts, err = v.Acts(0, bundleActs)
			return b, err
		})),
	}
}

func local[V any](read func() (V, error)) func(context.Context) (V, error) {
	return func(context.Context) (V, error) { return read() }
}

func viewed[V any](in records, read func(*fsm.View) (V, error)) func(context.Context) (V, error) {
	return func(context.Context) (value V, err error) {
		return fsm.Read(in, read)
	}
}

// upgrade returns the tracking profile, or nil if there is no upgrade.
func (a *supportRoutes) upgrade() (*model.Profile, error) {
	p, err := a.deps.Status.Profile()
	if model.KindOf(err) == model.NotFound {
		return nil, nil
	}
	return &p, err
}

func (a *supportRoutes) openRuns() ([]model.Profile, error) {
	all, err := a.deps.Runs.Runs(false)
	open := []model.Profile{}
	for _, run := range all {
		if !run.Open {
			continue
		}
		p, err := a.deps.Runs.ProfileOf(run.ID)
		if err != nil {
			return nil, err
		}
		open = append(open, p)
	}
	return open, err
}

// jobs omits free-form text from migrations, which may quote profiles.
func (a *supportRoutes) jobs() ([]model.Job, error) {
	all, err := a.deps.Jobs.Jobs()
	all = slices.Clone(all)
	for i := range all {
		all[i].Log, all[i].Checkpoint = nil, ""
	}
	return all, err
}

func (a *supportRoutes) hosts(ctx context.Context) ([]model.Host, error) {
	return a.deps.Estate.ListOn(ctx, "", false)
}

func (a *supportRoutes) latestUpgrades() ([]report.PastUpgrade, error) {
	history, err := fsm.Read(a.deps.Store, report.History) // newest first
	if err != nil {
		return nil, err
	}
	latest := make([]report.PastUpgrade, min(len(history), bundleUpgrades))
	for i := range latest {
		if latest[i], err = report.ReadHistoryItem(a.deps.Store, callsOf(a.deps.Patching), history[i].ID); err != nil {
			return nil, err
		}
	}
	return latest, nil
}
