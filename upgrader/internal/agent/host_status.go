package agent

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathHostStatus asks a member for the state of its host.
const pathHostStatus = "/host/status"

// statusLimit is how long a host may take to find its updates.
const statusLimit = 20 * time.Second

// Status is a member's answer about its host.
type Status struct {
	model.HostStatus
	Leads     []string // the services that this host led at the last probe; see model.Host
	Unhealthy []string // the services that failed the last probe
}

func (a *Agent) answerHostStatus(ctx context.Context, raw json.RawMessage) (any, error) {
	var q statusQuestion
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, err
	}
	ask := a.refreshStatus
	if q.Quick {
		ask = a.quickStatus
	}
	s := Status{HostStatus: ask(ctx)}
	instances, _ := a.Instances()
	for _, in := range instances {
		if in.Leader {
			s.Leads = append(s.Leads, in.Service)
		}
		if !in.Healthy {
			s.Unhealthy = append(s.Unhealthy, in.Service)
		}
	}
	if a.Raft.Leading() {
		s.Leads = append(s.Leads, staging.Product)
	}
	return s, nil
}

// refreshStatus asks the host for its state, and keeps the answer for the metrics.
func (a *Agent) refreshStatus(ctx context.Context) model.HostStatus {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	began := ledger.Stamp()
	s, err := a.System.Status(ctx)
	if err != nil {
		s = model.HostStatus{Enabled: a.System.Enabled(), NeedsReboot: model.NeedUnknown, Unknown: ledger.Brief(err)}
	}
	if instances, _ := a.Instances(); model.KindOf(err) == model.Unavailable && !s.Enabled && len(instances) == 0 {
		s.Unknown = "its root helper is off until `sudo theseus host enable` runs there"
	}
	if faults, err := a.unrepaired(ctx); err != nil {
		s.Warnings = append(s.Warnings, "it is unknown whether it has recovered from its last turn: "+ledger.Brief(err))
	} else if faults != "" {
		s.Warnings = append(s.Warnings, faults+": "+lossRemedy)
	}
	a.mu.Lock()
	defer a.mu.Unlock()
	pending := s.SecurityUpdates+s.HeldSecurityUpdates > 0
	if s.Enabled && s.Unknown == "" && (pending || s.SecurityUnknown == "") {
		if s.SecuritySince, err = a.securitySince(pending); err != nil {
			s.Warnings = append(s.Warnings, "the age of its security updates is unknown: "+ledger.Brief(err))
		}
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		a.status, a.statusAt = &s, began
	}
	return s
}

// securitySince returns the time since which security updates have been pending. It keeps that time in a
// file.
func (a *Agent) securitySince(pending bool) (string, error) {
	file := filepath.Join(a.DataDir, "security-updates-since")
	since, err := os.ReadFile(file)
	switch {
	case !pending && err == nil:
		return "", durable.Remove(file)
	case !pending:
		return "", nil
	case errors.Is(err, fs.ErrNotExist):
		since = []byte(ledger.Stamp())
		err = durable.WriteBytes(file, 0o600, since)
	}
	return string(since), err
}

// HostStatus returns the cached state of this host. It returns nil if the host is not enabled, or has not
// been queried yet.
func (a *Agent) HostStatus() *model.HostStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.status == nil || !a.status.Enabled {
		return nil
	}
	return a.status
}

// WatchHost keeps HostStatus current, and starts services that were left stopped, until ctx ends.
func (a *Agent) WatchHost(ctx context.Context) error {
	tasks, ctx := errgroup.WithContext(ctx)
	tasks.Go(func() error { return a.reportContact(ctx) })
	tasks.Go(func() error { return a.keepFresh(ctx) })
	tasks.Go(func() error {
		return jobs.Poll(ctx, a.Poll, a.Log, "start the services that were stopped for the work on this host", a.tidyHost)
	})
	tasks.Go(func() error { return a.watchStatus(ctx) })
	return tasks.Wait()
}

// Statuses asks every member for the state of its host. Members that do not answer are missing.
func (a *Agent) Statuses(ctx context.Context, members map[string]model.Member) map[string]Status {
	ctx, cancel := context.WithTimeout(ctx, statusLimit+peer.Limit)
	defer cancel()
	return askAll(members, func(id string) (Status, bool) {
		if _, err := a.askList(ctx, id); err != nil && !peer.IsAnswer(err) { // this call fails faster than the next if the host is off
			return Status{}, false
		}
		s, _ := a.askStatus(ctx, id, statusQuestion{})
		return s, true
	})
}

// askStatus puts an error into the status too.
func (a *Agent) askStatus(ctx context.Context, id string, q statusQuestion) (s Status, err error) {
	err = a.Cluster.Call(ctx, id, pathHostStatus, q, &s)
	if model.KindOf(err) == model.NotFound {
		s.HostStatus = model.HostStatus{NeedsReboot: model.NeedUnknown, Unknown: "its member runs an earlier release"}
	} else if err != nil {
		s.HostStatus = model.HostStatus{NeedsReboot: model.NeedUnknown, Unknown: ledger.Brief(peer.Silence(err))}
	}
	return s, err
}

func askAll(members map[string]model.Member, ask func(id string) (s Status, answered bool)) map[string]Status {
	all := map[string]Status{}
	var wg sync.WaitGroup
	var mu sync.Mutex // guards all
	for id := range members {
		wg.Go(func() {
			if s, answered := ask(id); answered {
				mu.Lock()
				defer mu.Unlock()
				all[id] = s
			}
		})
	}
	wg.Wait()
	return all
}
