package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/target"
)

// Stage uploads a package and returns once every member not in exclude has attested its copy. size
// is in bytes, or -1 if unknown. created is false if this package was already staged.
//
// The request uses Expect: 100-continue, so an early refusal costs no upload. Stage reads body only
// once and cannot resume; [Client.Upload] can.
func (c *Client) Stage(ctx context.Context, body io.Reader, size int64, exclude ...string) (blob model.BlobInfo, created bool, err error) {
	r := uploadRequest(body, size)
	r.query = exclusion(exclude)
	blob, created, err = c.staged(ctx, r)
	c.noteStaged(blob, err)
	return blob, created, err
}

// Inline stages a package and starts the upgrade in one request. It is for a single server.
func (c *Client) Inline(ctx context.Context, body io.Reader, size int64) (blob model.BlobInfo, err error) {
	r := uploadRequest(body, size)
	r.path = "system/upgrade"
	blob, _, err = c.staged(ctx, r)
	return blob, err
}

// noteStaged binds the next Start to a successfully staged package.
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

// Unstage deletes the upgrade. A finished upgrade is completed first, and can then no longer be
// rolled back. Unstage is idempotent.
func (c *Client) Unstage(ctx context.Context) (came model.Unstaged, err error) {
	c.lastStaged.Store(nil)
	a, err := c.act(ctx, request{method: http.MethodDelete, path: "system/upgrade/stage", within: writeTimeout}, &came)
	came.Pending = a.status == http.StatusAccepted
	return came, err
}

// RunOptions are the options of a run. A nil or zero field selects the server's default. The server
// refuses an option that could have no effect.
type RunOptions struct {
	Deadline  *time.Duration // time limit for each member's turn; default 1h
	Probation *time.Duration // how long an upgraded member must stay healthy; default 10s
	Soak      *time.Duration // time from finished to completed; default 30m; 0 completes at once
	At        *time.Time     // scheduled start; default: now
	Window    *string        // maintenance window for restarts; default: any time
	Exclude   []string       // names or IDs of members to leave out; nil keeps earlier exclusions, empty clears them
	Await     *time.Duration // how long to wait for members that are down; default: no wait
	OnFailure string         // "halt" (default) or "rollback"
	Ignore    []string       // names of soft findings to accept
	HoldAfter int            // pause after this many members; default: never
	Hold      bool           // wait for Complete instead of soaking
	Force     bool           // retry a build that failed before
	NoBackup  bool           // skip the automatic backup
	Mode      string         // migration mode: "complete" (default) or "background"
	Throttle  int64          // most items per second for migrations; default: no limit
	Stall     *time.Duration // how long a migration may block writes without progress; default: the package's, or 2m

	HealthWait *time.Duration // how long a service may take to become healthy; default: its manifest's timeout
	// MaxUnavailable lowers how many instances of a service may be down at once, such as "2" or "10%".
	// In an upgrade of Theseus it lets that many observers restart together.
	MaxUnavailable string

	On string // the hosts of the run, such as "env=staging" or "n1,n2"; default: all

	// These options are for patches and reboots.
	Parallel string         // how many hosts may have their turns at once, such as "10" or "25%"; default 1
	Apart    string         // a label; hosts with the same value are never out together
	First    string         // the hosts that go first, in the form of On
	Bake     *time.Duration // how long those are watched before the others follow

	RequireApproval bool // in a patch, the others get only approved updates

	// More holds the options of protocol level 12 and later, by their names in the API.
	More map[string]string
}

// Names returns the sorted API names of the options that are set.
func (o RunOptions) Names() []string { return slices.Sorted(maps.Keys(o.values())) }

// Said reports whether any option is set.
func (o RunOptions) Said() bool { return len(o.values()) > 0 }

func (o RunOptions) values() option.Values {
	values := option.Of(&o)
	if o.NoBackup {
		values["backup"] = []string{model.BackupNone}
	}
	if len(o.Ignore) == 0 {
		delete(values, "ignore")
	}
	return values
}

// body returns the request body, or nil if no option is set.
func (o RunOptions) body() any {
	if !o.Said() {
		return nil
	}
	body := map[string]any{}
	for name, value := range o.values() {
		_, inMore := o.More[name]
		switch opt := option.Named(name); {
		case inMore:
			body["more"] = o.More
		case opt.Type == option.List:
			body[name] = value
		case opt.Type == option.Switch, opt.Type == option.Number:
			body[name] = json.RawMessage(value[0])
		default:
			body[name] = value[0]
		}
	}
	return body
}

// Start starts or schedules the staged upgrade, and returns without waiting for it; see [Follower].
// If the upgrade is already running, Start changes nothing.
func (c *Client) Start(ctx context.Context, o RunOptions) (Upgrade, error) {
	r, err := jsonRequest(http.MethodPost, "system/upgrade/run", o.body())
	if err != nil {
		return Upgrade{}, err
	}
	staged := c.lastStaged.Load()
	if staged != nil && c.upgrade == "" && c.run == "" {
		c = c.ForUpgrade(*staged)
	}
	u, err := c.change(ctx, r)
	if err == nil {
		c.lastStaged.CompareAndSwap(staged, nil)
	}
	return u, err
}

// Pause lets the current turn end and starts no new one. Pause, Resume and Rollback are idempotent.
func (c *Client) Pause(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "pause") }

// Resume continues a paused or held upgrade.
func (c *Client) Resume(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "resume") }

// Rollback returns all members to the previous version. It is refused once the upgrade is
// completed.
func (c *Client) Rollback(ctx context.Context) (Upgrade, error) { return c.steer(ctx, "rollback") }

// RollbackRestored is Rollback after the data of a service was restored by hand. No undo of a migration runs.
func (c *Client) RollbackRestored(ctx context.Context) (Upgrade, error) {
	return c.RollbackIgnoring(ctx, model.IgnoreData)
}

// RollbackIgnoring is Rollback with consent to some risks of an offline migration's undo, such as model.IgnoreWrites.
// Upgrade.UndoRisks names those that a rollback needs.
func (c *Client) RollbackIgnoring(ctx context.Context, risks ...string) (Upgrade, error) {
	r := request{method: http.MethodPost, path: "system/upgrade/rollback"}
	if len(risks) > 0 {
		r.query = url.Values{"ignore": {strings.Join(risks, ",")}}
	}
	return c.change(ctx, r)
}

func (c *Client) steer(ctx context.Context, how string) (Upgrade, error) {
	return c.change(ctx, request{method: http.MethodPost, path: "system/upgrade/" + how})
}

// change acts on the upgrade and returns its state afterwards.
func (c *Client) change(ctx context.Context, r request) (Upgrade, error) {
	r.within = writeTimeout
	a, err := c.act(ctx, r, nil)
	if err != nil {
		return Upgrade{}, err
	}
	return upgradeOf(a.body, 0)
}

// Upgrade returns the state of the upgrade, or a 404 refusal if there is none. With consistent, the
// state includes every write that the cluster acknowledged before the call. Index is set even with
// a refusal.
func (c *Client) Upgrade(ctx context.Context, consistent bool) (Upgrade, error) {
	var query url.Values
	if consistent {
		query = url.Values{"consistent": {"true"}}
	}
	return c.status(ctx, query, http.Header{})
}

// status reads the run that c is bound to. If the package with its digest is gone without a completion, or c is not bound, it reads
// the run that the member shows by default.
func (c *Client) status(ctx context.Context, query url.Values, header http.Header) (Upgrade, error) {
	if name := cmp.Or(c.run, c.upgrade); name != "" {
		named := header.Clone()
		named.Set(target.Header, name)
		u, err := c.readStatus(ctx, query, named)
		var refused *model.Error
		gone := u.Past && !u.Completed || errors.As(err, &refused) && refused.Model == "runs"
		if !target.IsDigest(name) || !gone {
			return u, err
		}
	}
	return c.readStatus(ctx, query, header)
}

func (c *Client) readStatus(ctx context.Context, query url.Values, header http.Header) (Upgrade, error) {
	a, err := c.get(ctx, request{path: "system/upgrade/status", query: query, header: header})
	if err != nil {
		return Upgrade{Index: a.index}, err
	}
	u, err := upgradeOf(a.body, a.index)
	u.Ahead = a.ahead
	return u, err
}

// Upgrade is the state of an upgrade, decoded from the params of its tracking profile.
type Upgrade struct {
	Raw   json.RawMessage `json:"-"` // the undecoded profile
	Index uint64          `json:"-"` // log index of the read; 0 if unknown
	Ahead time.Duration   `json:"-"` // how far the member's clock is ahead of the local one; all times use the member's clock

	// ID identifies the run. Past is set once the run is in the history.
	ID   string `json:"id,omitempty"`
	Past bool   `json:"past,omitempty"`
	// Kind is such as "upgrade", "service-upgrade", "service-restart" or "hosts".
	Kind string `json:"kind,omitempty"`
	// Selection is as in [model.Run], and Superseded as in [model.Bake].
	Selection  map[string]string `json:"selection,omitempty"`
	Superseded []string          `json:"superseded,omitempty"`
	// Flags holds the other options that differ from their defaults, such as "--deadline 5m".
	Flags []string `json:"flags,omitempty"`

	// Service is the package's name: "theseus" or that of a service.
	Service string `json:"service"`
	// Name is NAME@VERSION in an upgrade of services; see [Client.ForUpgrade].
	Name string `json:"name,omitempty"`
	// Point is nil unless the upgrade of a service has a point of no return.
	Point *PointOfNoReturn `json:"point-of-no-return"`
	// UndoWarning names the writes that a rollback may drop, after an offline migration.
	UndoWarning string `json:"undo-warning,omitempty"`
	// UndoRisks holds what a rollback must ignore; see Client.RollbackIgnoring.
	UndoRisks []string `json:"undo-risks,omitempty"`
	// RollbackCopies are the copies of a service's data that rollbacks have made before their undo, oldest first.
	RollbackCopies []model.ServiceBackup `json:"rollback-copies,omitempty"`
	// RollbackWarning is set while a rollback would leave migrated data to the previous version.
	RollbackWarning string `json:"rollback-warning,omitempty"`
	// Confirm holds a state for each possible action, by ACTION/ID, such as "unstage/"+ID; see Client.Confirming.
	Confirm map[string]string `json:"confirm,omitempty"`
	// UnstageWarning says what becomes of an outage if its upgrade is unstaged.
	UnstageWarning string `json:"unstage-warning,omitempty"`
	// Restart marks a rolling restart of the service.
	Restart bool `json:"restart"`
	// Hosts is set for a patch or a reboot of the hosts, which has no versions.
	Hosts *model.HostRun `json:"hosts,omitempty"`
	// FromLabel and ToLabel are display labels for cases where a service's version alone is ambiguous, such
	// as "1.22.1-9+deb12u12", or "3.4.23 (5d41402a)" for a patch.
	FromLabel string `json:"from-label"`
	ToLabel   string `json:"to-label"`

	Status string `json:"status"` // staged, working, finished or failed
	// FinalState is the result in one line, once the upgrade has ended.
	FinalState string   `json:"final-state"`
	Archive    string   `json:"archive"` // sha256:<hex>
	Transcript []string `json:"transcript"`
	Started    string   `json:"started"` // start of the current run, RFC 3339; "" if not started or unknown
	Runs       int      `json:"runs"`    // number of starts
	// WorkingNode is the member that has the turn, if any, and WorkingState describes the current
	// activity.
	WorkingNode  string      `json:"working-node"`
	WorkingState string      `json:"working-state"`
	Progress     int         `json:"progress"`     // percent
	ExpectedEnd  string      `json:"expected-end"` // estimated end of the last turn, RFC 3339; "" if unknown
	From         string      `json:"from-version"`
	To           string      `json:"to-version"`
	Completed    bool        `json:"completed"`
	Nodes        []Node      `json:"nodes"`
	WaitingFor   *WaitingFor `json:"waiting-for"`
	Paused       *Pause      `json:"paused"`
	RollBack     string      `json:"roll-back"` // "asked", then "done" or "failed"; "" without a rollback
	AskedBy      string      `json:"asked-by"`  // the user who requested the rollback or stop; "" if none or unknown
	Issues       []string    `json:"issues"`
	Staging      string      `json:"staging"` // describes the next package while it is being staged
	// StagingAwaits says what that staging waits for, as in "n3 to verify its copy".
	StagingAwaits string `json:"staging-awaits,omitempty"`

	Outcome model.Outcome `json:"outcome"` // "" until the upgrade has ended

	Migration *model.MigrationReport `json:"migration"` // nil without migrations
	Passes    []Pass                 `json:"passes"`    // nil for theseusd
}

// Pass is one service of an upgrade.
type Pass struct {
	Service string `json:"service"`
}

// Node is one member's state in an upgrade.
type Node struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	API     string `json:"api"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Step    string `json:"step"`
	Reason  string `json:"reason"`
	Attempt int    `json:"attempt"`

	DebVersion string          `json:"deb-version,omitempty"` // the label of a service's version; see model.VersionLabel
	Host       *model.HostWork `json:"host,omitempty"`        // set only in a patch or a reboot
	First      bool            `json:"first,omitempty"`       // it is one of RunOptions.First
	Waits      string          `json:"waits,omitempty"`       // what holds this host up
	Overdue    bool            `json:"overdue,omitempty"`     // it has been silent for longer than a reboot should take

	Steps  []StepTime `json:"steps"`  // the steps of the current run, oldest first
	Impact *Impact    `json:"impact"` // nil if not measured
}

// StepTime records when a member entered a step.
type StepTime struct {
	Step  string `json:"step"`
	Began string `json:"began"` // RFC 3339
}

// Impact is the effect of a member's upgrade on clients.
type Impact struct {
	OutOfService string `json:"out-of-service"` // such as 185ms
	Failed       int    `json:"failed-probes"`
}

// WaitingFor explains why an upgrade is waiting. Choices lists what an operator can do.
type WaitingFor struct {
	What    string   `json:"what"`
	Since   string   `json:"since"`
	Until   string   `json:"until"`
	Then    string   `json:"then"` // what happens at Until
	Why     string   `json:"why"`  // what blocks the upgrade; What ends with the same text; may be empty
	Choices []string `json:"choices"`
	// Confirming is set while a service upgrade waits for its last probes, which may still fail it.
	Confirming bool `json:"confirming,omitempty"`
}

// Pause records who paused the upgrade, and when.
type Pause struct {
	By    string `json:"by"`
	Since string `json:"since"`
	// HoldAfter is set if [RunOptions.HoldAfter] has caused the pause; see [Upgrade.HeldAfter].
	HoldAfter bool `json:"hold-after,omitempty"`
}

// Earlier returns the transcript lines of previous runs. It finds the current run's first line by
// its start time.
func (u Upgrade) Earlier() []string {
	if u.Runs < 2 {
		return nil
	}
	begin := slices.IndexFunc(u.Transcript, func(line string) bool { return strings.HasPrefix(line, u.Started+" ") })
	return u.Transcript[:max(0, begin)]
}

// Held reports whether the upgrade is paused and no member has the turn, so that nothing happens until it is
// resumed.
func (u Upgrade) Held() bool { return u.Paused != nil && u.WorkingNode == "" }

// HeldAfter reports whether the upgrade is held because it reached [RunOptions.HoldAfter].
func (u Upgrade) HeldAfter() bool {
	return u.Held() && u.RollBack == "" && u.Paused.HoldAfter
}

// RolledBack reports whether a rollback that a user requested has succeeded.
func (u Upgrade) RolledBack() bool { return u.Outcome == model.OutcomeRolledBack && u.AskedBy != "" }

// Over reports whether the upgrade has finished or failed, with no rollback or revert pending.
func (u Upgrade) Over() bool {
	return (u.Status == "finished" || u.Status == "failed") && u.RollBack != model.BackAsked && u.BeingReverted() == ""
}

// BeingReverted returns the name of the member that a failed upgrade is automatically reverting, or
// is about to revert. It returns "" if there is none.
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

// Upgrade decodes the upgrade's state from an event about the tracking profile.
func (e Event) Upgrade() (Upgrade, error) { return upgradeOf(e.Object, 0) }

func upgradeOf(raw json.RawMessage, index uint64) (Upgrade, error) {
	var profile struct{ Params Upgrade }
	err := decode("system/upgrade/status", raw, &profile)
	profile.Params.Raw, profile.Params.Index = raw, index
	return profile.Params, err
}
