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
	"github.com/theseusd/theseus/store"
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

// routeSupport registers members' logs and support bundles. They work even if there is no leader or the store has stopped.
func (a *API) routeSupport() {
	a.router.Handle(http.MethodGet, rest.Root+"/system/members/{name}/log",
		a.known(operator, a.getMemberLog).Asks("since", "after", "level", "limit").ThatIsCostly())
	a.router.Handle(http.MethodGet, rest.Root+"/system/support-bundle", a.known(operator, a.getBundle).Asks("timeout").ThatIsCostly())
}

func (a *API) getMemberLog(_ http.Header, r *http.Request) (int, any, error) {
	q, err := readLogQuery(r)
	if err != nil {
		return 0, nil, err
	}
	log, err := a.memberLog(r.Context(), r.PathValue("name"), q)
	return http.StatusOK, log, err
}

func readLogQuery(r *http.Request) (q logQuery, err error) {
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

func (a *API) getBundle(h http.Header, r *http.Request) (int, any, error) {
	seconds, err := rest.QueryNumber(r, "timeout", bundleSeconds, 1, bundleLongest)
	if err != nil {
		return 0, nil, err
	}
	file, err := a.bundle(r.Context(), rest.User(r), time.Duration(seconds)*time.Second, a.clusterParts(a.auditBundle(r)))
	if err != nil {
		return 0, nil, err
	}
	h.Set("Content-Disposition", `attachment; filename="theseus-support.tar.gz"`)
	return http.StatusOK, rest.Download{Kind: "application/octet-stream", Size: int64(len(file)), Body: io.NopCloser(bytes.NewReader(file))}, nil
}

// auditBundle records the request in the audit trail. A failure is not fatal, because a bundle is needed most when
// there is no quorum.
func (a *API) auditBundle(r *http.Request) error {
	ctx, cancel := context.WithTimeout(r.Context(), bundleNote)
	defer cancel()
	return a.access.Note(r.WithContext(ctx), model.AuditWork, "collected a support bundle")
}

// bundledAudit is the audit trail in a bundle.
type bundledAudit struct {
	Unrecorded string      `json:"this-bundle-is-unrecorded,omitempty"` // why this request is missing from the audit trail
	Acts       []model.Act `json:"acts"`
}

// clusterParts lists the cluster-wide state that a bundle may contain. Add nothing that holds profiles or secrets.
func (a *API) clusterParts(unrecorded error) []bundlePart {
	return []bundlePart{
		jsonPart("info", "cluster version, leader and issues", local(a.ownInfo)),
		jsonPart("peers", "members with their roles and versions", a.Cluster.Peers),
		jsonPart("upgrade", "status and transcript of the current upgrade", local(a.bundledUpgrade)),
		jsonPart("runs", "status and transcript of each open run", local(a.openRuns)),
		jsonPart("history", "past upgrades", viewed(a.Store, report.History)),
		jsonPart("transcripts", "details and transcripts of the latest upgrades", local(a.latestUpgrades)),
		jsonPart("check", "findings of `theseus system upgrade check`", func(ctx context.Context) (model.CheckReport, error) { return a.Checker.Report(ctx, nil) }),
		jsonPart("verify", "findings of `theseus system upgrade verify`", a.Verifier.Verify),
		jsonPart("services", "services with version, health and drift on each host", a.Upgrader.Services),
		jsonPart("hosts", "hosts with their updates, needs and maintenance", a.bundledHosts),
		jsonPart("patch-schedule", "the patch schedule and its last result", viewed(a.Store, (*fsm.View).PatchSchedule)),
		jsonPart("patch-schedules", "all patch schedules, including the named ones", viewed(a.Store, (*fsm.View).PatchSchedules)),
		jsonPart("features", "features, with the reason for each that is off", local(a.Status.Features)),
		jsonPart("jobs", "jobs, without their logs and checkpoints", local(a.bundledJobs)),
		jsonPart("backups", "names and locations of backups", a.Backups.List),
		jsonPart("backup-schedule", "the backup schedule and its results", viewed(a.Store, (*fsm.View).ScheduledBackups)),
		jsonPart("troubles", "open troubles outside of upgrades", viewed(a.Store, (*fsm.View).Troubles)),
		jsonPart("notifications", "receivers and their last errors", local(a.Notifier.Receivers)),
		jsonPart("audit", "the latest lines of the audit trail", viewed(a.Store, func(v *fsm.View) (b bundledAudit, err error) {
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

func viewed[V any](in *store.Store, read func(*fsm.View) (V, error)) func(context.Context) (V, error) {
	return func(context.Context) (value V, err error) {
		return fsm.Read(in, read)
	}
}

// bundledUpgrade returns the tracking profile, or nil if there is no upgrade.
func (a *API) bundledUpgrade() (*model.Profile, error) {
	p, err := a.Status.Profile()
	if model.KindOf(err) == model.NotFound {
		return nil, nil
	}
	return &p, err
}

func (a *API) openRuns() ([]model.Profile, error) {
	all, err := a.Status.Runs(false)
	open := []model.Profile{}
	for _, run := range all {
		if !run.Open {
			continue
		}
		p, err := a.Status.ProfileOf(run.ID)
		if err != nil {
			return nil, err
		}
		open = append(open, p)
	}
	return open, err
}

// bundledJobs omits free-form text from migrations, which may quote profiles.
func (a *API) bundledJobs() ([]model.Job, error) {
	all, err := a.Jobs.Jobs()
	all = slices.Clone(all)
	for i := range all {
		all[i].Log, all[i].Checkpoint = nil, ""
	}
	return all, err
}

func (a *API) bundledHosts(ctx context.Context) ([]model.Host, error) {
	return a.Hosts.ListOn(ctx, "", false)
}

func (a *API) latestUpgrades() ([]report.PastUpgrade, error) {
	history, err := fsm.Read(a.Store, report.History) // newest first
	if err != nil {
		return nil, err
	}
	latest := make([]report.PastUpgrade, min(len(history), bundleUpgrades))
	for i := range latest {
		if latest[i], err = report.ReadHistoryItem(a.Store, a.operatorCalls, history[i].ID); err != nil {
			return nil, err
		}
	}
	return latest, nil
}
