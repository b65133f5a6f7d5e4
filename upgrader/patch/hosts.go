// Package patch handles operators' requests about hosts: the list, patches and reboots, maintenance, schedules,
// blackouts, alerts and approvals. Package turn does the work on each host.
//
// A schedule decides from present facts: the hosts' findings, the withheld and the proven versions, and the runs of
// this window. Its catch-ups and searches are ordinary patches that withhold all other updates. The status, the
// troubles and the metrics all show the one answer of facts.waits. The leader writes a source's alerts only when they
// change, and a new leader grants nothing before it has asked itself.
//
// The code of a patch, by subject:
//
//	a schedule                 schedule_state.go, schedule_runs.go, schedule_search.go
//	waits and calls            wait.go, wait_table.go
//	objections to a turn       upgrader/rollout/host.go
//	a turn, a bake             turn/turn.go, turn/admit.go, turn/bake.go, turn/cut_off.go, turn/trial.go
//	undo                       turn/undo_rounds.go, host/undo
//	suspects                   store/fsm/blame.go
//	several open patches       host/patch/runs.go, host/pkgmgr/overtaken.go
//	the late stop              host/patch/late_stop.go, host/installer/shield.go
//	the code that is affected  host/instance, host/patch/footprint.go
package patch

import (
	"context"
	"slices"
	"time"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/patch/turn"
)

// Agents asks the members about their hosts.
type Agents interface {
	Statuses(ctx context.Context, members map[string]model.Member) map[string]turn.InventoryStatus
	QuickStatuses(ctx context.Context, members map[string]model.Member) map[string]turn.InventoryStatus
	CollectReports(ctx context.Context, members map[string]model.Member)
	Mentions(ctx context.Context, member, cve string, packages []string) ([]system.Mention, error)
	Packages(ctx context.Context, members map[string]model.Member, name string) map[string]turn.PackageAnswer
	Tests(ctx context.Context, members map[string]model.Member) map[string]turn.Tests
	PlanHosts(ctx context.Context, p ledger.Picture, up *model.Upgrade) model.HostPlan
	PresentSuspects(ctx context.Context, p ledger.Picture, up *model.Upgrade) []model.PackageChange
}

// Service is safe for concurrent use.
type Service struct {
	*node.Node
	Checker control.Obstacles
	Agents  Agents
	// Prometheus is Firing.
	Prometheus func(ctx context.Context, s model.AlertServer, query string) ([]string, error)
	// PrometheusUptime is SourceUptime.
	PrometheusUptime func(context.Context, model.AlertServer) (_ time.Duration, known bool)
	// PrometheusReach is ExamineQuery.
	PrometheusReach func(ctx context.Context, s model.AlertServer, query string) QueryReach
	// PrometheusBacking is SurveyBacking.
	PrometheusBacking func(ctx context.Context, s model.AlertServer, query string) (Backing, error)

	proofs   proofCache
	silences silences
	surveys  surveys
	reaches  reaches
}

// lookAt is like Look, and also finds a host by its member's name or ID.
func (s *Service) lookAt(name string) (p ledger.Picture, m model.Member, err error) {
	if p, err = s.Look(); err == nil {
		m, err = find(p, name)
	}
	return p, m, err
}

func find(p ledger.Picture, name string) (model.Member, error) {
	m, known := p.Named(name)
	if !known {
		return m, model.Problemf(model.NotFound, "there is no host %.64q: `theseus host list` names the hosts", name).About("hosts", name)
	}
	return m, nil
}

// findAll resolves the names or IDs of hosts to sorted member IDs.
func findAll(p ledger.Picture, names []string) (ids []string, err error) {
	for _, name := range names {
		m, err := find(p, name)
		if err != nil {
			return nil, err
		}
		ids = append(ids, m.ID)
	}
	return slices.Compact(slices.Sorted(slices.Values(ids))), nil
}
