// Package agent carries out service upgrades, restarts, patches and reboots on a member's host. It implements
// drive.Subject with the commands of the services' manifests, and reports the instances on its host.
//
// Commands may take minutes, so each effect runs as a task beside the main loop. A task ends in a command for
// the log, which the loop proposes. The record and a small journal on the host's disk let the next process
// resume a turn at any step.
package agent

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/host"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Cluster is the Agent's interface to the cluster.
type Cluster interface {
	ledger.Proposer
	peer.Caller
	// ReadIndex waits until the local store has every commit from before the call.
	ReadIndex(ctx context.Context) error
	// Handle answers the calls of other members.
	Handle(path string, answer func(context.Context, json.RawMessage) (any, error))
}

// Raft reports whether this member leads, lists the voters, and hands leadership over.
type Raft interface {
	Leading() bool
	Voters() []string
	HandOver(ctx context.Context, to string) error
}

// Config configures an Agent.
type Config struct {
	Self    model.Member
	Host    host.Host
	Records ledger.Records
	Cluster Cluster
	DataDir string // holds the journals

	// The following fields are used for patches, reboots and maintenance. Quorum returns an error unless the
	// other voters can write without this member.
	System  host.System
	Offline host.Offline
	Raft    Raft
	Quorum  func(context.Context, ledger.Picture) error

	// Package opens this member's copy of an archive, after checking it against the keys that
	// the member trusts now.
	Package func(context.Context, model.Archive) (io.ReaderAt, error)
	// Stamp, if not nil, returns a text that changes when an operator changes the services of the host.
	Stamp func() string
	// PackageStamp is like Stamp for the installed packages and their lists.
	PackageStamp func() string
	// Wake makes the main loop run another iteration.
	Wake func()
	// Poll is the time between two probes during a turn or a soak; 0 means one second.
	Poll time.Duration
	Log  *slog.Logger
}

// Agent manages the services of one member's host.
type Agent struct {
	Config
	ledger ledger.Ledger

	// Used by the main loop only.
	tasks       map[lane]*task
	maintenance *task
	onceTasks   map[string]*task // by onceCommand.key
	clock       rollout.Clock    // measures how long the task has been waiting

	// waitingTurn is the turnKey of the last turn that could not begin, and waitingSince its first try.
	waitingTurn  string
	waitingSince time.Time

	addresses     []string // of this host, as of addressesRead
	addressesRead time.Time

	// Used by poll only: the last result of Stamp, and the time of the last listing.
	stamp  string
	polled time.Time

	hostBusy chan struct{} // holds a value while an outage or tidyHost runs

	baselineMu sync.Mutex // held while the baseline's file is replaced or removed
	quickBusy  sync.Mutex // held during a refresh for quickStatus

	mu         sync.Mutex // guards the fields below
	listed     bool       // true once the field instances holds every adopted service
	instances  map[string]*instance
	noted      map[string]string // by run, the last line that noteOnce wrote
	prepared   string            // the turnKey of the turn that this member is ready for
	cleared    time.Time         // when a survey last allowed this host to stop its instance
	clearedFor scope             // the services that this survey covered
	status     *model.HostStatus // the host's last known status
	statusAt   string            // when its refresh began
}

// New returns an Agent, and registers its handlers for calls from other members. Call Run too.
func New(c Config) *Agent {
	if c.Poll == 0 {
		c.Poll = time.Second
	}
	a := &Agent{Config: c, ledger: ledger.Ledger{Records: c.Records, Proposer: c.Cluster},
		instances: map[string]*instance{}, tasks: map[lane]*task{}, onceTasks: map[string]*task{},
		noted: map[string]string{}, hostBusy: make(chan struct{}, 1)}
	c.Cluster.Handle(pathProbe, a.answerProbe)
	c.Cluster.Handle(pathList, a.answerList)
	c.Cluster.Handle(pathPresent, a.answerPresent)
	c.Cluster.Handle(pathHostStatus, a.answerHostStatus)
	c.Cluster.Handle(pathHostMentions, answerHostMentions)
	c.Cluster.Handle(pathHostCheck, a.answerHostCheck)
	c.Cluster.Handle(pathHostPlan, a.answerHostPlan)
	c.Cluster.Handle(pathHostFaults, a.answerHostFaults)
	c.Cluster.Handle(pathOnce, a.answerOnce)
	c.Cluster.Handle(pathRanks, a.answerRanks)
	return a
}

// turnKey returns a key that identifies this member's current turn.
func (a *Agent) turnKey(up *model.Upgrade) string {
	return fmt.Sprintf("%s/%s/%d", up.ID, up.Pass, up.TurnOf(a.Self.ID).Attempt)
}

// hasTurn reports whether this member holds a turn in a run of services or hosts. up may be nil.
func (a *Agent) hasTurn(up *model.Upgrade) bool {
	return !kind.Of(up).MovesCluster && up.TurnOf(a.Self.ID) != nil
}

// Prepared implements drive.Subject.
func (a *Agent) Prepared(up *model.Upgrade) int {
	a.mu.Lock()
	defer a.mu.Unlock()
	if a.hasTurn(up) && a.prepared == a.turnKey(up) {
		return up.TurnOf(a.Self.ID).Attempt
	}
	return 0
}

// Do implements drive.Subject.
func (a *Agent) Do(ctx context.Context, p ledger.Picture, action rollout.Action) error {
	if action.Do == rollout.Recheck || action.Do == rollout.Confirm {
		return a.review(ctx, p, action.Do)
	}
	work := a.doForService(action.Do)
	if kind.Of(p.Upgrade).TakesHost {
		work = a.doForHost(action.Do)
	}
	if turnSteps[action.Do] != nil {
		work = a.takeTurn
	}
	if work == nil {
		return fmt.Errorf("perform the action %q for a service or host: %w", action.Do, drive.ErrNoEffect)
	}
	if busy := a.turnRun(p); busy != nil && busy.ID != p.Upgrade.ID && action.Do != rollout.WatchFirst {
		return drive.ErrPending // a check would find the services stopped
	}
	t, err := a.run(ctx, p, action.Do, work)
	if err != nil && !errors.Is(err, drive.ErrPending) && action.Do == rollout.Arm && hostrun.Dispatched(p.Upgrade) {
		return a.yieldTurn(ctx, p.Upgrade, err)
	}
	if err != nil {
		return err
	}
	return a.conclude(ctx, p, t)
}

// doForService returns the task function of an effect in a run of services, or nil.
func (a *Agent) doForService(effect rollout.Effect) func(context.Context, *task) error {
	return map[rollout.Effect]func(context.Context, *task) error{
		rollout.Check:  a.check,
		rollout.BackUp: a.backUp,
		rollout.Verify: a.verify,
	}[effect]
}

// Survey implements drive.Subject.
func (a *Agent) Survey(ctx context.Context, p ledger.Picture) (drive.Survey, error) {
	t, err := a.run(ctx, p, rollout.Survey, func(ctx context.Context, t *task) error {
		if hostrun.Dispatched(t.Upgrade) {
			t.survey = a.ping(ctx, t.Picture)
			return nil
		}
		if kind.Of(t.Upgrade).TakesHost {
			now := a.surveyAll(ctx, t.Members)
			t.survey = drive.Survey{Healthy: now.Answered, Reasons: now.Reasons, Instances: now.Instances}
			return nil
		}
		reverts := t.Upgrade.Phase == model.PhaseReverting || t.Upgrade.Phase == model.PhaseFailed
		t.survey = a.survey(ctx, a.concerned(t.Picture, t.Upgrade), t.Upgrade.Pass).forRevert(reverts).Survey
		return nil
	})
	if err != nil {
		return drive.Survey{}, err
	}
	stale := t.used || time.Since(t.ended) > answerAge
	if t.used = true; !stale {
		return t.survey, nil
	}
	return drive.Survey{}, a.retry(t)
}

// answerAge is the maximum age of a survey that the decision tables use.
const answerAge = 2 * time.Second
