package model

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// Archive describes a package: its digest and its contents.
type Archive struct {
	Digest  string `json:"digest"` // SHA-256 in lower-case hex, without "sha256:"
	Size    int64  `json:"size"`
	Version string `json:"version"`
	// Images maps a platform (linux/amd64) to the sha256:<hex> of its theseusd. CLIs does the same
	// for theseus, if the package includes it.
	Images map[string]string `json:"images"`
	CLIs   map[string]string `json:"clis,omitempty"`
	Rules  *Rules            `json:"rules,omitempty"` // nil if only the version rules apply
	// Migrations is sorted by phase, and within a phase in the package's order.
	Migrations []Migration `json:"migrations,omitempty"`

	// Service is the name of a service package, and Services holds its contents in the order of
	// their passes. Such a package has no Images.
	Service  string         `json:"service,omitempty" level:"7"`
	Services []ServiceBuild `json:"services,omitempty" level:"7"`
	// Restart marks a rolling restart of a service. There is no package, and Digest is only an
	// identifier.
	Restart bool `json:"restart,omitempty" level:"7"`
	// Hosts marks a patch or a reboot of the hosts, which has no version. Only an offline patch has a package.
	Hosts *HostRun `json:"hosts,omitempty" level:"8"`

	// Confirmed is set in a patch that a person has started from its plan.
	Confirmed *ConfirmedUpdates `json:"confirmed,omitempty" level:"13"`
	// Return marks a return of services to an earlier release, whose trees the hosts have kept. Digest is then as for Restart.
	Return bool `json:"return,omitempty" level:"13"`
}

// RunsOn reports whether m reports both the package's image for its platform and the package's
// version.
func (a Archive) RunsOn(m Member) bool {
	return m.Image != "" && m.Image == a.Images[m.Platform] && m.Version == a.Version
}

// builds returns the keys under which Cluster.Failed records the package's failures.
func (a Archive) builds() []string {
	return append([]string{a.Digest}, slices.Sorted(maps.Values(a.Images))...)
}

// MislabelledOn reports whether m runs the package's image but reports a different version than the
// package states.
func (a Archive) MislabelledOn(m Member) bool {
	return m.Image != "" && m.Image == a.Images[m.Platform] && m.Version != a.Version
}

// Staging is the record of a package that is being replicated to the members.
type Staging struct {
	Archive  Archive         `json:"archive"`
	ID       string          `json:"id"`
	Receiver string          `json:"receiver"` // the member that received the upload
	Uploader string          `json:"uploader"` // the user who uploaded it
	Started  string          `json:"started"`  // RFC 3339
	Renewed  int             `json:"renewed"`  // number of times the receiver renewed its lease
	Sealed   bool            `json:"sealed"`   // every chunk is in the log
	Answers  map[string]Vote `json:"answers"`  // by member ID: whether the member has space for the package
	Attests  map[string]Vote `json:"attests"`  // by member ID: whether its copy is valid

	// Exclude holds the IDs of the members that the operator left out.
	Exclude []string `json:"exclude,omitempty"`
}

// Awaits reports whether the staging waits for a member's votes.
func (s *Staging) Awaits(id string) bool { return !slices.Contains(s.Exclude, id) }

// Vote is one member's answer. It is positive if Reasons is empty.
type Vote struct {
	Incarnation string   `json:"incarnation"`
	Reasons     []string `json:"reasons,omitempty"`
}

// Phase is the state of an upgrade as a whole.
type Phase string

const (
	PhaseStaged    Phase = "staged"
	PhaseChecking  Phase = "checking"
	PhaseRolling   Phase = "rolling"
	PhaseVerifying Phase = "verifying"
	PhaseMigrating Phase = "migrating" // migrations run, and other writes are blocked
	PhaseReverting Phase = "reverting" // all members are being rolled back
	PhaseFinished  Phase = "finished"
	PhaseFailed    Phase = "failed"
)

// Status returns the public status for p: staged, working, finished or failed.
func (p Phase) Status() string {
	switch p {
	case PhaseStaged, PhaseFinished, PhaseFailed:
		return string(p)
	}
	return "working"
}

// Status returns the upgrade's public status. It is "working" in any phase while a rollback is
// pending.
func (u *Upgrade) Status() string {
	if u.Rollback != "" {
		return "working"
	}
	return u.Phase.Status()
}

// Outcome is the result of an upgrade.
type Outcome string

const (
	OutcomeCompleted  Outcome = "completed"
	OutcomeSoaking    Outcome = "soaking" // finished; completes when the soak ends
	OutcomeHeld       Outcome = "held"    // finished; completion waits for an operator or a lagging member
	OutcomeRolledBack Outcome = "rolled-back"
	OutcomeStopped    Outcome = "stopped" // stopped midway by an operator
	OutcomeFailed     Outcome = "failed"
)

// Step is one member's state in an upgrade.
type Step string

const (
	StepWaiting   Step = "waiting"
	StepClaimed   Step = "claimed"
	StepDraining  Step = "draining"
	StepLeaving   Step = "leaving" // swapping and restarting; the member's last write before Raft closes
	StepProbation Step = "probation"
	StepDone      Step = "done"
	StepSkipped   Step = "skipped"   // already ran the target
	StepExcluded  Step = "excluded"  // left out by the operator; upgrades after its next start
	StepFailed    Step = "failed"    // did not come back, or gave up
	StepReverting Step = "reverting" // waits for its turn to be rolled back
	StepReverted  Step = "reverted"
)

// Options are the recorded options of a run.
type Options struct {
	Deadline  time.Duration `json:"deadline"`  // time limit for each member's turn
	Probation time.Duration `json:"probation"` // how long an upgraded member must stay healthy

	// Window is the maintenance window for restarts, in the form that docs/reference/runs.md gives; "" means
	// any time.
	Window string `json:"window,omitempty"`
	// Exclude holds the IDs of the members left out of this run.
	Exclude []string `json:"exclude,omitempty"`
	// On and First hold the IDs of the members that OptionOn and OptionFirst matched at the start.
	On    []string `json:"on,omitempty" level:"9"`
	First []string `json:"first,omitempty" level:"9"`
	// Alerts names the alerts that IgnoreAlerts has accepted, each in one line.
	Alerts []string `json:"alerts,omitempty" level:"11"`

	Hold      bool          `json:"hold,omitempty"`       // completion waits for the operator
	HoldAfter int           `json:"hold-after,omitempty"` // pause after this many members; 0: never
	OnFailure string        `json:"on-failure,omitempty"` // OnFailureRollback, or "" to halt
	Ignore    []string      `json:"ignore,omitempty"`     // names of the findings that the operator accepts
	Await     time.Duration `json:"await,omitempty"`      // extra time for members that are down to pass the checks
	Force     bool          `json:"force,omitempty"`      // retry a build that failed before
	Backup    string        `json:"backup,omitempty"`     // BackupNone, or "" to back up before a minor or major upgrade

	Mode     string `json:"mode,omitempty"`     // ModeBackground, or "" for ModeComplete
	Throttle int64  `json:"throttle,omitempty"` // most items per second for migrations; 0: no limit

	Soak time.Duration `json:"soak,omitempty" level:"4"` // time from finished to completed; 0 completes at once

	// Stall is how long a migration may block writes without progress. If 0, the package's limit or
	// DefaultStall applies.
	Stall time.Duration `json:"stall,omitempty" level:"5"`

	// NoOutage is set if the checks of the start found no work for the offline migrations, and so announced no outage.
	NoOutage bool `json:"no-outage,omitempty" level:"12"`

	// More holds the options of protocol level 7 and later by name. Package model/option declares them.
	More map[string]string `json:"more,omitempty" level:"7"`
}

// OptionHealthWait in Options.More is how long a restarted instance of a service may take to
// become healthy, such as 90s. Without it the manifest's timeout applies.
const OptionHealthWait = "healthWait"

// OptionMaxUnavailable in Options.More lowers a service's ServiceBuild.MaxUnavailable for one run.
// In an upgrade of theseusd it lets that many observers restart together.
const OptionMaxUnavailable = "maxUnavailable"

// OnFailureRollback in Options.OnFailure rolls a failed upgrade back automatically.
const OnFailureRollback = "rollback"

// BackupNone in Options.Backup skips the automatic backup.
const BackupNone = "none"

// IgnoreUnhealthy in Options.Ignore accepts service instances that are unhealthy before the start.
// They are upgraded first.
const IgnoreUnhealthy = "unhealthy"

// IgnoreQuorum in Options.Ignore accepts restarts that briefly leave too few voters to write.
const IgnoreQuorum = "quorum"

// Schedule is a pending scheduled start.
type Schedule struct {
	At      string  `json:"at,omitempty"` // RFC 3339; "" means as soon as the window opens
	Options Options `json:"options"`
	By      string  `json:"by"`
}

// ScheduleState is the state of an upgrade's last schedule. It is kept after the schedule is removed.
type ScheduleState struct {
	Made   string   `json:"made"`             // when the start was scheduled, RFC 3339
	Issues []string `json:"issues,omitempty"` // why the start was refused, or the schedule dropped
}

// Upgrade is the replicated record that holds the whole state of an upgrade.
type Upgrade struct {
	ID      string  `json:"id"`
	Archive Archive `json:"archive"`
	From    string  `json:"from"` // cluster version at staging
	Phase   Phase   `json:"phase"`
	Stop    bool    `json:"stop"` // a stop was requested; the current step ends first
	By      string  `json:"by"`   // who staged it
	Runs    int     `json:"runs"` // number of starts
	Options Options `json:"options"`

	Members []Progress `json:"members"`        // one row per member and service
	Turn    *Turn      `json:"turn,omitempty"` // nil if no member has the turn
	Wait    Wait       `json:"wait"`

	Transcript []string `json:"transcript"`
	Final      string   `json:"final"`
	Completed  bool     `json:"completed"`
	Since      string   `json:"since"` // start of the phase, RFC 3339

	Staged   string    `json:"staged"`             // RFC 3339, like Started and Ended
	Started  string    `json:"started,omitempty"`  // start of the current run; at older protocol levels, of the first
	Ended    string    `json:"ended,omitempty"`    // end of the last run
	Schedule *Schedule `json:"schedule,omitempty"` // only in PhaseStaged

	// ScheduleState is set once a start was scheduled, from protocol level 8 on.
	ScheduleState *ScheduleState `json:"schedule-state,omitempty" level:"8"`

	Paused   *Pause `json:"paused,omitempty"`   // if set, no new turn begins
	Held     int    `json:"held,omitempty"`     // the run in which HoldAfter has already paused
	Rollback string `json:"rollback,omitempty"` // who requested a rollback; cleared when it begins
	Proof    *Proof `json:"proof,omitempty"`    // the canary's result
	Back     string `json:"back,omitempty"`     // how a rollback ended: BackDone or BackFailed

	Backup    string `json:"backup,omitempty"`     // name of the backup made before the first change
	BackupRun int    `json:"backup-run,omitempty"` // the run that made the backup

	Job      string   `json:"job,omitempty"`             // ID of the migration job that is running or awaits an operator
	Migrated []string `json:"migrated,omitempty"`        // names of the finished migrations
	Again    int      `json:"again,omitempty"`           // times that the final check found unmigrated data
	Moved    []string `json:"moved,omitempty" level:"5"` // names of the started migrations that can be undone

	// Soaked is the elapsed part of Options.Soak, summed over all leaders.
	Soaked time.Duration `json:"soaked,omitempty" level:"4"`
	// SoakedAt is when Soaked was recorded, RFC 3339. It is for display only.
	SoakedAt string `json:"soaked-at,omitempty" level:"4"`
	// Stood is for how long the soak's clock has stood, because all instances of a cluster failed their probes together.
	Stood time.Duration `json:"stood,omitempty" level:"13"`
	// Standing is set until the last of them has recovered.
	Standing bool `json:"standing,omitempty" level:"13"`
	// Asked is who requested the current or last rollback, or the stop.
	Asked string `json:"asked,omitempty" level:"4"`

	Impact []Impact `json:"impact,omitempty" level:"6"` // of the last run

	// StartedBy is who has started the current try, and Result holds what that try has left to remember.
	StartedBy string     `json:"started-by,omitempty" level:"13"`
	Result    *RunResult `json:"result,omitempty" level:"13"`
	// Kept holds, by member ID, the updates that hosts have kept from their failed turns in earlier tries.
	Kept map[string]KeptUpdates `json:"kept,omitempty" level:"13"`

	// Events holds the structured form of the last lines of Transcript, from protocol level 7 on;
	// see [Upgrade.Event].
	Events []LineEvent `json:"events,omitempty" level:"7"`

	// ScheduledTry numbers the patches that the schedule has started in one opening of its window, from 1. Records have it
	// from protocol level 9 on.
	ScheduledTry int `json:"scheduled-try,omitempty" level:"9"`
	// Bake is set once the hosts of Options.First are being watched, from protocol level 9 on.
	Bake *Bake `json:"bake,omitempty" level:"9"`
	// Lost describes the failed turns of hosts that were removed from the cluster, and so have no rows. They halt the run until
	// its next start.
	Lost []string `json:"lost,omitempty" level:"10"`
	// Withheld holds the versions that were withheld since a patch was last started. They stay out of it even if they are
	// allowed again, because its first hosts may not have tried them.
	Withheld []PackageVersion `json:"withheld,omitempty" level:"10"`

	// The remaining fields are for upgrades of services.

	// Pass is the service whose hosts take turns, or "" while all hosts check or verify.
	Pass     string    `json:"pass,omitempty" level:"7"`
	NoReturn *NoReturn `json:"no-return,omitempty" level:"7"` // nil while the upgrade can be rolled back
	// Approved is the user who approved passing the point of no return.
	Approved       string          `json:"approved,omitempty" level:"7"`
	ServiceBackups []ServiceBackup `json:"service-backups,omitempty" level:"7"`
	Finalize       *Finalization   `json:"finalize,omitempty" level:"8"`
	// Deferred names the migrations that this upgrade leaves to a later one; see OwedMigration.
	Deferred []string `json:"deferred,omitempty" level:"12"`
	// DataCheck is set once this run has asked the checks of its offline migrations.
	DataCheck *DataCheck `json:"data-check,omitempty" level:"12"`
	Outage    *Outage    `json:"outage,omitempty" level:"12"`

	// MoreTurns holds the open turns other than Turn. It is empty while Turn is nil.
	MoreTurns []Turn `json:"more-turns,omitempty" level:"7"`
	Waves     int    `json:"waves,omitempty" level:"7"` // number of waves granted in this run
}

// Unstaged is the result of unstaging an upgrade.
type Unstaged struct {
	Completed string `json:"completed,omitempty"` // the upgrade's version, if unstaging completed it
	Pending   bool   `json:"-"`                   // the current step must end first (status 202)
}

// States of a rollback.
const (
	BackAsked  = "asked" // requested; only reported, never stored
	BackDone   = "done"
	BackFailed = "failed"
)

// Pause records that an operator or a hold has paused the upgrade.
type Pause struct {
	By    string `json:"by"`
	Since string `json:"since"` // RFC 3339
	// HoldAfter is set if Options.HoldAfter caused the pause, from protocol level 8 on.
	HoldAfter bool `json:"hold-after,omitempty" level:"8"`
}

// Proof is the result of testing the canary, before the second member restarts.
type Proof struct {
	Run      int      `json:"run"`
	Member   string   `json:"member"`
	At       string   `json:"at"`                 // RFC 3339
	Findings []string `json:"findings,omitempty"` // empty if the version works and can be rolled back
	Unfit    bool     `json:"unfit,omitempty"`    // the version does not work but can be rolled back, so the canary is reverted
}

// Progress is one member's row in an upgrade.
type Progress struct {
	ID       string `json:"id"`
	Step     Step   `json:"step"`
	Attempt  int    `json:"attempt"`  // counted across all runs
	Before   int    `json:"before"`   // attempts made before this run
	Boot     string `json:"boot"`     // the process that took the step; see Member.Boot
	Reason   string `json:"reason"`   // why the member is in this step
	Since    string `json:"since"`    // RFC 3339; for display only
	From     string `json:"from"`     // its version at staging
	Image    string `json:"image"`    // its image at staging
	Verified bool   `json:"verified"` // wrote and read through itself on the new image
	Claimed  string `json:"claimed"`  // start of its last turn, RFC 3339
	Settled  string `json:"settled"`  // end of that turn

	// Checked is the run (Upgrade.Runs) in which this member last finished a trial run. Findings
	// holds the problems found.
	Checked  int      `json:"checked"`
	Findings []string `json:"findings,omitempty"`

	// Service is the service that this row is for. From and Image are then those of the instance.
	Service string `json:"service,omitempty" level:"7"`
	// FromDeb is the instance's DebVersion at staging, from protocol level 8 on.
	FromDeb string `json:"from-deb,omitempty" level:"8"`
	// Host is set in a patch or a reboot, once the host has been checked.
	Host *HostWork `json:"host,omitempty" level:"8"`
	// LeftUnhealthy is set if a rollback continued although the reverted instance was unhealthy, from protocol
	// level 8 on.
	LeftUnhealthy bool `json:"left-unhealthy,omitempty" level:"8"`
	// Ranks holds the answers of the host's rank commands by service, from protocol level 8 on.
	Ranks map[string]int `json:"ranks,omitempty" level:"8"`
	// Waits says what holds this host up, in a patch or a reboot with Options.Beside. Overdue is set while it has been
	// silent in its turn for longer than a reboot should take. Records have both from protocol level 9 on.
	Waits   string `json:"waits,omitempty" level:"9"`
	Overdue bool   `json:"overdue,omitempty" level:"9"`
	// Withdrawn is set if a first host has failed because an operator undid the patch during its bake, from protocol level 9 on.
	Withdrawn bool `json:"withdrawn,omitempty" level:"9"`
}

// Canary is a test write through an upgraded member.
type Canary struct {
	Member string `json:"member"`
	Nonce  string `json:"nonce"`
}

// Turn is a lease that lets one member go out of service. An upgrade has one turn at a time, unless its
// service allows several instances to be down at once, or it has OptionParallel.
type Turn struct {
	Member  string `json:"member"`
	Attempt int    `json:"attempt"`
	Claimed bool   `json:"claimed"`
	Boot    string `json:"boot"`                     // the process that claimed the turn
	Back    bool   `json:"back,omitempty"`           // the turn reverts to the previous image
	Wave    int    `json:"wave,omitempty" level:"7"` // number of its wave; 0 if hosts go one at a time

	// ProbationAt is the elapsed time of a wave of observers at which this one's probation began.
	ProbationAt time.Duration `json:"probation-at,omitempty" level:"11"`
}

// Turns returns every open turn.
func (u *Upgrade) Turns() []Turn {
	if u.Turn == nil {
		return nil
	}
	return append([]Turn{*u.Turn}, u.MoreTurns...)
}

// TurnOf returns a member's open turn, or nil.
func (u *Upgrade) TurnOf(member string) *Turn {
	if u.Turn == nil || u.Turn.Member == member {
		return u.Turn
	}
	for i := range u.MoreTurns {
		if u.MoreTurns[i].Member == member {
			return &u.MoreTurns[i]
		}
	}
	return nil
}

// Wait records the elapsed part of a wait, so that a new leader can continue it on its own
// monotonic clock.
type Wait struct {
	For    string        `json:"for"` // identifies the wait; set by package rollout
	Passed time.Duration `json:"passed"`
	Why    string        `json:"why,omitempty"`          // the obstacle; for display only
	At     string        `json:"at,omitempty" level:"5"` // when this was recorded, RFC 3339; for display only

	// Unanswered is set if Why refers to a member that did not answer the leader's ping. It exists from
	// protocol level 8 on.
	Unanswered bool `json:"unanswered,omitempty" level:"8"`
}

// RunID returns the ID of the current run. The first run has the upgrade's ID.
func (u *Upgrade) RunID() string {
	if u.Runs <= 1 {
		return u.ID
	}
	return fmt.Sprintf("%s-%d", u.ID, u.Runs)
}

// SameRun reports whether u and v are the same run of the same upgrade.
func (u *Upgrade) SameRun(v Upgrade) bool { return u.ID == v.ID && u.Runs == v.Runs }

// Member returns the row of a member, or nil. In an upgrade of services it returns the member's row in the
// current pass, or its first row if no pass is running.
func (u *Upgrade) Member(id string) *Progress {
	for i := range u.Members {
		if u.Members[i].ID == id && (u.Pass == "" || u.Members[i].Service == u.Pass) {
			return &u.Members[i]
		}
	}
	return nil
}
