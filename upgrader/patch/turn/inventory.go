package turn

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/peer"
)

// The code in inventory*.go keeps track of this host's packages and pending updates, records their changes, and asks other
// members about theirs.

// Inventory knows the state of one host.
type Inventory struct {
	*local.Config
	monitor   *agent.Monitor
	baselines *Keeper
	reporter  reporter
	foreign   foreignWatch

	quickBusy sync.Mutex             // held during a refresh for quickStatus
	sharing   chan struct{}          // holds a value while the host's list of withheld versions must not change
	given     []model.PackageVersion // the last such list; guarded by sharing
	reporting chan struct{}          // holds a value during withReporter

	mu        sync.Mutex            // guards the fields below, and the file of securitySince
	status    *model.HostStatus     // the host's last known status
	statusAt  string                // when its refresh began
	collected string                // the changeKey of the last answerReport
	shared    []model.SharedAddress // see watchAddresses
}

// NewInventory returns a Inventory that answers other members. Call WatchStatus and KeepFresh too.
func NewInventory(c *local.Config, mon *agent.Monitor, baselines *Keeper) *Inventory {
	w := &Inventory{Config: c, monitor: mon, baselines: baselines, sharing: make(chan struct{}, 1)}
	w.reporting = make(chan struct{}, 1)
	node.Handle(c.Cluster, pathHostChanged, w.answerChanged)
	node.Handle(c.Cluster, pathHostReport, w.answerReport)
	c.Cluster.Handle(pathHostStatus, w.answerHostStatus)
	c.Cluster.Handle(pathHostMentions, answerHostMentions)
	node.Handle(c.Cluster, pathHostPackage, w.answerPackage)
	node.Handle(c.Cluster, pathHostTests, w.answerTests)
	return w
}

// pathHostStatus asks a member for the state of its host.
const pathHostStatus = "/host/status"

// statusLimit is how long a host may take to find its updates.
const statusLimit = 20 * time.Second

// InventoryStatus is a member's answer about its host.
type InventoryStatus struct {
	model.HostStatus
	Leads     []string              // the services that this host led at the last probe; see model.Host
	Unhealthy []string              // the services that failed the last probe
	Shared    []model.SharedAddress `json:",omitempty"` // see model.PatchState
}

func (w *Inventory) answerHostStatus(ctx context.Context, raw json.RawMessage) (any, error) {
	var q statusQuestion
	if err := json.Unmarshal(raw, &q); err != nil {
		return nil, err
	}
	ask := w.refreshStatus
	switch {
	case q.Known:
		ask = w.knownStatus
	case q.Quick:
		ask = w.quickStatus
	}
	s := InventoryStatus{HostStatus: ask(ctx), Shared: w.sharedAddresses()}
	if q.Quick {
		s.Installed, s.Fixes, s.Builds = nil, nil, nil
	}
	if !q.Quick && !q.Known {
		s.Warnings = withOwnTest(s.Warnings, w.monitor.ReviewOwnTest(ctx, agent.FreshPolls))
	}
	instances, _ := w.monitor.Instances()
	for _, in := range instances {
		if in.Leader {
			s.Leads = append(s.Leads, in.Service)
		}
		if !in.Healthy {
			s.Unhealthy = append(s.Unhealthy, in.Service)
		}
	}
	if w.Cluster.Leading() {
		s.Leads = append(s.Leads, staging.Product)
	}
	return s, nil
}

// withOwnTest adds the failure of the host's own test, unless the faults of its last turn name it already.
func withOwnTest(warnings []string, failure string) []string {
	named := slices.ContainsFunc(warnings, func(warning string) bool { return strings.Contains(warning, failure) })
	if failure == "" || named {
		return warnings
	}
	return append(slices.Clip(warnings), failure)
}

// refreshStatus asks the host for its state, and keeps the answer for the metrics.
func (w *Inventory) refreshStatus(ctx context.Context) model.HostStatus {
	ctx, cancel := context.WithTimeout(ctx, statusLimit)
	defer cancel()
	began := ledger.Stamp()
	unshared := w.shareWithheld(ctx, false)
	s, err := w.System.Status(ctx)
	if unshared != nil {
		s.Warnings = append(s.Warnings, "its list of withheld versions is out of date: "+ledger.Brief(unshared))
	}
	if err != nil {
		s = model.HostStatus{Enabled: w.System.Enabled(), Platform: s.Platform, NeedsReboot: model.NeedUnknown, Unknown: ledger.Brief(err)}
	}
	if instances, _ := w.monitor.Instances(); model.KindOf(err) == model.Unavailable && !s.Enabled && len(instances) == 0 {
		s.Unknown = "its root helper is off until `sudo theseus host enable` runs there"
	}
	if faults, err := w.baselines.Unrepaired(ctx); err != nil {
		s.Warnings = append(s.Warnings, "it is unknown whether it has recovered from its last turn: "+ledger.Brief(err))
	} else if faults != "" {
		s.Warnings = append(s.Warnings, faults+": "+LossRemedy)
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	pending := s.SecurityUpdates+s.HeldSecurityUpdates > 0
	if s.Enabled && s.Unknown == "" && (pending || s.SecurityUnknown == "") {
		if s.SecuritySince, err = w.securitySince(pending); err != nil {
			s.Warnings = append(s.Warnings, "the age of its security updates is unknown: "+ledger.Brief(err))
		}
	}
	if !errors.Is(ctx.Err(), context.Canceled) {
		w.status, w.statusAt = &s, began
	}
	return s
}

// securitySince returns the time since which security updates have been pending. It keeps that time in a
// file.
func (w *Inventory) securitySince(pending bool) (string, error) {
	file := filepath.Join(w.DataDir, "security-updates-since")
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
func (w *Inventory) HostStatus() *model.HostStatus {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.status == nil || !w.status.Enabled {
		return nil
	}
	return w.status
}

// Statuses asks every member for the state of its host. Members that do not answer are missing.
func (w *Inventory) Statuses(ctx context.Context, members map[string]model.Member) map[string]InventoryStatus {
	ctx, cancel := context.WithTimeout(ctx, statusLimit+peer.Limit)
	defer cancel()
	return local.AskAll(members, func(id string) (InventoryStatus, bool) {
		if _, err := w.monitor.AskList(ctx, id); err != nil && !peer.IsAnswer(err) { // this call fails faster than the next if the host is off
			return InventoryStatus{}, false
		}
		s, _ := w.askStatus(ctx, id, statusQuestion{})
		return s, true
	})
}

// askStatus puts an error into the status too.
func (w *Inventory) askStatus(ctx context.Context, id string, q statusQuestion) (s InventoryStatus, err error) {
	err = w.Cluster.Call(ctx, id, pathHostStatus, q, &s)
	if err != nil {
		s.HostStatus = model.HostStatus{NeedsReboot: model.NeedUnknown, Unknown: ledger.Brief(peer.Silence(err))}
	}
	return s, err
}
