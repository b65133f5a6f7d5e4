package client

import (
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// Stage uploads an archive that can be read only once, leaving out the members
// named, and returns when every other has attested its own copy; created is
// false when this very archive was there already. size in bytes; -1 when it is
// not known.
//
// The archive is only sent when the member has asked for it (Expect:
// 100-continue), so that a refusal comes before the first byte.
func (c *Client) Stage(ctx context.Context, body io.Reader, size int64, exclude ...string) (blob model.BlobInfo, created bool, err error) {
	r := uploading(body, size)
	r.query = exclusion(exclude)
	blob, created, err = c.staged(ctx, r)
	c.noteStaged(blob, err)
	return blob, created, err
}

// Inline uploads an archive to a server that upgrades itself alone: it is staged
// and started in one step.
func (c *Client) Inline(ctx context.Context, body io.Reader, size int64) (blob model.BlobInfo, err error) {
	r := uploading(body, size)
	r.path = "system/upgrade"
	blob, _, err = c.staged(ctx, r)
	return blob, err
}

// noteStaged has the next Start be for a package that was staged without an error.
func (c *Client) noteStaged(blob model.BlobInfo, err error) {
	if err == nil {
		c.lastStaged.Store(&blob.Path)
	}
}

func (c *Client) staged(ctx context.Context, r request) (blob model.BlobInfo, created bool, err error) {
	a, err := c.do(ctx, r)
	if err != nil {
		return blob, false, err
	}
	return blob, a.status == http.StatusCreated, decode(r.path, a.body, &blob)
}

// Unstage deletes the upgrade, and returns what came of it. It may be called again.
func (c *Client) Unstage(ctx context.Context) (came model.Unstaged, err error) {
	c.lastStaged.Store(nil)
	a, err := c.act(ctx, request{method: http.MethodDelete, path: "system/upgrade/stage", within: writeWithin}, &came)
	came.Pending = a.status == http.StatusAccepted
	return came, err
}

// RunOptions are what may be said when an upgrade is started; nil leaves it to
// the server.
type RunOptions struct {
	Deadline  *time.Duration // for a member's whole turn
	Probation *time.Duration // how long a new member must stay well
	Soak      *time.Duration // between the end of the rollout and its completion; 0: it completes at once
	At        *time.Time     // when to start
	Window    *string        // when members may go
	Exclude   []string       // names or ids of members to leave out; empty and not nil: none
	Await     *time.Duration // how long members that are down may take to come
	OnFailure string         // halt or rollback
	Ignore    []string       // findings to accept, by name
	HoldAfter int            // pause when so many members are done; 0: never
	Hold      bool           // completion waits for the operator
	Force     bool           // try a build again that failed before
	NoBackup  bool           // begin without a backup
	Mode      string         // complete or background: how migrations run
	Throttle  int64          // items that migrations move in a second at most; 0: no limit
	Stall     *time.Duration // how long a migration may hold the writes of others without progress

	HealthWait *time.Duration // how long a new version of a service may take to become healthy
}

// Names are those of the options that are said, as the server calls them.
func (o RunOptions) Names() []string { return slices.Sorted(maps.Keys(o.said())) }

// Said reports whether any option is.
func (o RunOptions) Said() bool { return len(o.said()) > 0 }

// body is nil when nothing is said.
func (o RunOptions) body() any {
	if !o.Said() {
		return nil
	}
	return o.said()
}

func (o RunOptions) said() map[string]any {
	said := map[string]any{}
	for name, d := range map[string]*time.Duration{"deadline": o.Deadline, "probation": o.Probation, "await": o.Await, "soak": o.Soak, "stall": o.Stall, "healthWait": o.HealthWait} {
		if d != nil {
			said[name] = d.String()
		}
	}
	if o.At != nil {
		said["at"] = o.At.Format(time.RFC3339)
	}
	if o.Window != nil {
		said["window"] = *o.Window
	}
	if o.Exclude != nil {
		said["exclude"] = o.Exclude
	}
	o.care(said)
	return said
}

// care says how carefully the run is to go.
func (o RunOptions) care(said map[string]any) {
	if o.OnFailure != "" {
		said["onFailure"] = o.OnFailure
	}
	if len(o.Ignore) > 0 {
		said["ignore"] = o.Ignore
	}
	if o.NoBackup {
		said["backup"] = model.BackupNone
	}
	if o.Mode != "" {
		said["mode"] = o.Mode
	}
	if o.Throttle != 0 {
		said["throttle"] = o.Throttle
	}
	if o.HoldAfter != 0 {
		said["holdAfter"] = o.HoldAfter
	}
	for name, flag := range map[string]bool{"hold": o.Hold, "force": o.Force} {
		if flag {
			said[name] = true
		}
	}
}

// Start runs what is staged. While it is under way already, nothing new begins.
func (c *Client) Start(ctx context.Context, o RunOptions) (Upgrade, error) {
	r, err := carrying(http.MethodPost, "system/upgrade/run", o.body())
	if err != nil {
		return Upgrade{}, err
	}
	staged := c.lastStaged.Load()
	if staged != nil && c.upgrade == "" {
		c = c.ForUpgrade(*staged)
	}
	u, err := c.change(ctx, r)
	if err == nil {
		c.lastStaged.CompareAndSwap(staged, nil)
	}
	return u, err
}

// Pause has nothing new begin. It may be called again, as may the next two.
func (c *Client) Pause(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "pause") }

// Resume goes on with what was paused or held.
func (c *Client) Resume(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "resume") }

// Rollback takes the whole rollout back, as long as it is not completed.
func (c *Client) Rollback(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "rollback") }

func (c *Client) steer(ctx context.Context, how string) (Upgrade, error) {
	return c.change(ctx, request{method: http.MethodPost, path: "system/upgrade/" + how})
}

// change acts on the upgrade and returns its state afterwards.
func (c *Client) change(ctx context.Context, r request) (Upgrade, error) {
	r.within = writeWithin
	a, err := c.act(ctx, r, nil)
	if err != nil {
		return Upgrade{}, err
	}
	return upgradeOf(a.body, 0)
}

// Upgrade reads the state of the upgrade. With consistent it is at least as new
// as everything that the cluster had answered before the call. The index is known of a refusal, too.
func (c *Client) Upgrade(ctx context.Context, consistent bool) (Upgrade, error) {
	var query url.Values
	if consistent {
		query = url.Values{"consistent": {"true"}}
	}
	a, err := c.read(ctx, "system/upgrade/status", query)
	if err != nil {
		return Upgrade{Index: a.index}, err
	}
	u, err := upgradeOf(a.body, a.index)
	u.Ahead = a.ahead
	return u, err
}

// Upgrade is the state of an upgrade, from the params of its tracking profile.
type Upgrade struct {
	Raw   json.RawMessage `json:"-"` // the profile as the server sent it
	Index uint64          `json:"-"` // of the store it was read from; 0: not told
	Ahead time.Duration   `json:"-"` // by how much the member's clock, which the times are by, is ahead of this one

	// Service is the name of the package: theseus, or that of a service. An earlier server gives none.
	Service string `json:"service"`
	// Point is nil unless the upgrade of a service has a point of no return.
	Point *PointOfNoReturn `json:"point-of-no-return"`
	// Restart marks a rolling restart of the service.
	Restart bool `json:"restart"`
	// FromLabel and ToLabel tell the sides of a patch of a service apart, such as "3.4.23 (5d41402a)".
	FromLabel string `json:"from-label"`
	ToLabel   string `json:"to-label"`

	Status       string      `json:"status"` // staged, working, finished or failed
	FinalState   string      `json:"final-state"`
	Archive      string      `json:"archive"` // sha256:<hex>
	Transcript   []string    `json:"transcript"`
	Started      string      `json:"started"` // RFC 3339: when its present run started; "": it has not, or the server does not say
	Runs         int         `json:"runs"`    // how often it was started
	WorkingNode  string      `json:"working-node"`
	WorkingState string      `json:"working-state"`
	Progress     int         `json:"progress"`     // per cent
	ExpectedEnd  string      `json:"expected-end"` // RFC 3339: when every member is expected to be through; "" is not known
	From         string      `json:"from-version"`
	To           string      `json:"to-version"`
	Completed    bool        `json:"completed"`
	Nodes        []Node      `json:"nodes"`
	WaitingFor   *WaitingFor `json:"waiting-for"`
	Paused       *Pause      `json:"paused"`
	RollBack     string      `json:"roll-back"` // asked, or how it ended: done or failed
	AskedBy      string      `json:"asked-by"`  // who asked for the rollback, or for the end; "": nobody did, or the server does not say
	Issues       []string    `json:"issues"`
	Staging      string      `json:"staging"` // who stages the next archive now; "": nobody does

	Outcome model.Outcome `json:"outcome"` // "" while it is on its way

	Migration *model.MigrationReport `json:"migration"` // nil: nothing is to be migrated
}

// Node is one member in an upgrade.
type Node struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	API     string `json:"api"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Step    string `json:"step"`
	Reason  string `json:"reason"`
	Attempt int    `json:"attempt"`

	Steps  []StepTime `json:"steps"`  // of the present run, the first one first
	Impact *Impact    `json:"impact"` // nil: nobody has measured it
}

// StepTime is when a member was in a step.
type StepTime struct {
	Step  string `json:"step"`
	Began string `json:"began"` // RFC 3339
}

// Impact is what the upgrade of a member has done to clients.
type Impact struct {
	OutOfService string `json:"out-of-service"` // such as 185ms
	Failed       int    `json:"failed-probes"`
}

// WaitingFor says why an upgrade does not go on, and what may be done.
type WaitingFor struct {
	What    string   `json:"what"`
	Since   string   `json:"since"`
	Until   string   `json:"until"`
	Then    string   `json:"then"` // what happens at Until
	Why     string   `json:"why"`  // what stands in the way, which What ends with; "": nothing
	Choices []string `json:"choices"`
}

// Pause is who asked that nothing new begins.
type Pause struct {
	By    string `json:"by"`
	Since string `json:"since"`
}

// Earlier are the lines of the transcript that tell of earlier runs. The line that a run
// begins with has the time at which it started.
func (u Upgrade) Earlier() []string {
	if u.Runs < 2 {
		return nil
	}
	begin := slices.IndexFunc(u.Transcript, func(line string) bool { return strings.HasPrefix(line, u.Started+" ") })
	return u.Transcript[:max(0, begin)]
}

// Held says that nobody is out and nothing happens before somebody resumes it.
func (u Upgrade) Held() bool { return u.Paused != nil && u.WorkingNode == "" }

// HeldAfter says that as many members are through as the run was to pause after: that
// is what was asked for.
func (u Upgrade) HeldAfter() bool {
	return u.Held() && u.RollBack == "" && strings.HasPrefix(u.Paused.By, "hold-after ")
}

// RolledBack reports whether a person had the upgrade rolled back, and every member is
// back: that is what was asked for, and no failure.
func (u Upgrade) RolledBack() bool { return u.Outcome == model.OutcomeRolledBack && u.AskedBy != "" }

// Over says that nothing more happens by itself. What has finished or failed goes
// on when somebody has asked for a rollback, and while the member that failed is reverted.
func (u Upgrade) Over() bool {
	return (u.Status == "finished" || u.Status == "failed") && u.RollBack != model.BackAsked && u.BeingReverted() == ""
}

// BeingReverted names the member of an upgrade that has failed which is being reverted by
// itself, or is about to be; "" is none.
func (u Upgrade) BeingReverted() string {
	if u.Status != "failed" || u.RollBack != "" {
		return ""
	}
	for _, n := range u.Nodes {
		switch model.Step(n.Step) {
		case model.StepReverting, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation:
			return n.Name
		}
	}
	return ""
}

// Upgrade is the state of the upgrade in an event of the tracking profile.
func (e Event) Upgrade() (Upgrade, error) { return upgradeOf(e.Object, 0) }

func upgradeOf(raw json.RawMessage, index uint64) (Upgrade, error) {
	var profile struct{ Params Upgrade }
	err := decode("system/upgrade/status", raw, &profile)
	profile.Params.Raw, profile.Params.Index = raw, index
	return profile.Params, err
}
