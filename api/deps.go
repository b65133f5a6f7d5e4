package api

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"io"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/metrics"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/logtail"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
	"github.com/theseusd/theseus/upgrader/stage"
)

// Deps holds the parts of the daemon that the routes call. Each interface stands for one type, which the tests replace.
type Deps struct {
	Self    model.Member // this member's identity and version
	Store   *store.Store
	Keys    *stage.Keys
	Tail    *logtail.Tail // this member's recent log
	DataDir string        // holds the host token; "" accepts no host token
	// ServiceRoot is the directory below which the services' env files lie. Their secrets are masked in logs.
	ServiceRoot string
	// Contained is true for a container's first process, which cannot upgrade itself.
	Contained bool
	// MetricsPublic serves the metrics without a login.
	MetricsPublic bool

	Process    Process
	Cluster    Cluster
	Upgrader   Upgrader
	Status     Status
	Control    Control
	Uploads    Uploads
	Checker    Checker
	Verifier   Verifier
	Absence    Absence
	Restarts   Restarts
	Hosts      Hosts
	Backups    Backups
	Jobs       Jobs
	Migrations Migrations
	Notifier   Notifier
}

// Process is the daemon's own process.
type Process interface {
	metrics.Process
	// Certificate returns the API's server certificate.
	Certificate() (*tls.Certificate, error)
	// Report describes this member for a support bundle.
	Report() MemberReport
	// Secrets returns the secrets in this member's configuration.
	Secrets() []string
}

// Cluster is a cluster.Node.
type Cluster interface {
	access.Cluster
	metrics.Cluster
	Call(ctx context.Context, member, path string, in, out any) error
	Handle(path string, answer func(ctx context.Context, question json.RawMessage) (any, error))

	Leader() (id string, ok bool)
	NoLeader() string
	Removed() bool
	Unable() map[string]string
	Peers(ctx context.Context) ([]model.Peer, error)

	HandOver(ctx context.Context, to string) error
	SetRole(ctx context.Context, member string, observer bool) error
	Remove(ctx context.Context, member string) error

	NewJoinToken(ctx context.Context, ttl time.Duration, uses int) (token string, expires time.Time, err error)
	RevokeJoinToken(ctx context.Context, name string) error
	Enrol(ctx context.Context, r pki.JoinRequest) (pki.JoinAnswer, error)

	CAs(ctx context.Context) ([]model.CA, error)
	RotateCA(ctx context.Context) error
	RetireCA(ctx context.Context) error
}

// Upgrader is an upgrader.Upgrader, which knows the adopted services.
type Upgrader interface {
	Services(ctx context.Context) ([]model.Service, error)
	ClientNotes(ctx context.Context, service string) (map[string][]string, error)
	ServiceBackups(ctx context.Context, service string) (map[string]model.HostBackups, error)
}

// Status is a control.Status. A profile that it returns must not be modified.
type Status interface {
	metrics.Status
	Profile() (model.Profile, error)
	ProfileOf(name string) (model.Profile, error)
	Runs(withHistory bool) ([]model.Run, error)
	Progress(context.Context) (model.MigrationReport, error)
	Issues() ([]string, error)
	ServiceCalls() ([]string, error)
	Features() ([]model.Feature, error)
	Plan(ctx context.Context, to string, known []string) (model.Plan, error)
	Exec() (control.ExecAnswer, error)
}

// Control is a control.Service. It acts on the run that a context names.
type Control interface {
	Inline(ctx context.Context, in stage.Request) (model.BlobInfo, stage.Outcome, error)
	Unstage(ctx context.Context, by string) (model.Unstaged, error)
	Start(ctx context.Context, body []byte, by string) error
	StartRestart(ctx context.Context, service string, body []byte, by string) (id string, err error)
	Cancel(ctx context.Context, by string) error
	Pause(ctx context.Context, by string) error
	Resume(ctx context.Context, by string) error
	Continue(ctx context.Context, body []byte, by string) error
	Stop(ctx context.Context, by string) (model.Unstaged, error)
	RollbackIgnoring(ctx context.Context, by string, ignore []string) error
	Return(ctx context.Context, q control.ReturnRequest) (id string, err error)
	Complete(ctx context.Context, body []byte, by string) error
}

// Uploads is a stage.Receiver.
type Uploads interface {
	Stage(ctx context.Context, in stage.Request) (model.BlobInfo, stage.Outcome, error)
	Received(ctx context.Context, by, digest string) (stage.Received, error)
}

// Checker is a control.Checker.
type Checker interface {
	Report(ctx context.Context, options []byte) (model.CheckReport, error)
}

// Verifier is a control.Verifier.
type Verifier interface {
	Verify(ctx context.Context) (model.VerifyReport, error)
}

// Absence is a control.StopJudge.
type Absence interface {
	MayStop(ctx context.Context, member string) (model.Absence, error)
}

// Restarts is a self.Restarter with its job runner.
type Restarts interface {
	Start(ctx context.Context, by string, ignoreQuorum bool) (model.Job, error)
	Last() (*model.Job, error)
}

// Hosts is a patch.Service. Hosts are named by their members' names or IDs.
type Hosts interface {
	ListOn(ctx context.Context, selector string, quick bool) ([]model.Host, error)
	Label(ctx context.Context, names []string, set model.Labels, remove []string) error
	CollectReports(ctx context.Context)
	Patching(now time.Time) (model.Patching, error)
	Updates(name string, now time.Time) (model.HostUpdates, error)
	Report(ctx context.Context, q hostreport.Query) (model.HostReport, error)
	Retention() (model.RetentionStatus, error)
	SetRetention(ctx context.Context, r model.Retention) error

	Plan(ctx context.Context, order model.HostRun, options []byte) (model.HostPlan, error)
	StartRun(ctx context.Context, order model.HostRun, options []byte, by string) (id string, err error)
	GiveUp(ctx context.Context, name, by string) error
	ApprovalList(run string) (model.ApprovalList, error)
	Approve(ctx context.Context, run string, q model.ApprovalRequest, by string) (model.ApprovalList, error)

	Maintenance(name string) (model.Maintenance, error)
	Enter(ctx context.Context, name string, q model.MaintenanceRequest, by string) error
	Exit(ctx context.Context, name string) error
	Withdraw(ctx context.Context, name, id string) error

	Schedules() ([]model.PatchScheduleStatus, error)
	NamedSchedule(name string) (model.PatchScheduleStatus, error)
	SetSchedule(ctx context.Context, schedule model.PatchSchedule, by string) error
	RemoveSchedule(ctx context.Context, by string) error
	RemoveNamedSchedule(ctx context.Context, name, by string) error

	Withheld() ([]model.Withheld, error)
	Withhold(ctx context.Context, q model.WithholdRequest, by string) (model.WithholdResult, error)
	Allow(ctx context.Context, one model.PackageVersion) error
	AllowRun(ctx context.Context, id string) error

	Blackouts(now time.Time) ([]model.BlackoutStatus, error)
	SetBlackout(ctx context.Context, b model.Blackout, by string) (model.BlackoutStatus, error)
	RemoveBlackout(ctx context.Context, name string) error

	AlertSources() ([]model.AlertSourceStatus, error)
	SetAlertSource(ctx context.Context, q model.AlertSourceRequest, by string) (model.AlertSourceStatus, error)
	TestAlertSource(ctx context.Context, name string) ([]model.AlertTest, error)
	RemoveAlertSource(ctx context.Context, name string) error

	WatchGuards() (lost func() ([]string, error), err error)
	ScheduleReliance(ctx context.Context, schedule model.PatchSchedule) (string, error)
	RunReliance(ctx context.Context, run string) (string, error)

	ExportSetup() (model.Setup, error)
	PlanSetup(ctx context.Context, plan *estatefile.Plan, want model.Setup, by string) error
}

// Backups is a backup.Keeper.
type Backups interface {
	Make(ctx context.Context, reason, by string) (model.Backup, error)
	List(ctx context.Context) (model.BackupList, error)
	Open(ctx context.Context, name string) (body io.ReadCloser, size int64, err error)
	Drop(ctx context.Context, name string) error
	Restore(ctx context.Context, body io.Reader, by string) (model.Restored, error)
}

// Jobs is a jobs.Runner.
type Jobs interface {
	Jobs() ([]model.Job, error)
	Job(id string) (model.Job, error)
	Known() []string
	Trigger(ctx context.Context, action, by, reason string) (j model.Job, made bool, err error)
	Cancel(ctx context.Context, id, by string) (model.Job, error)
	Pause(ctx context.Context, id, by string) (model.Job, error)
	Resume(ctx context.Context, id, by string) (model.Job, error)
	Pace(ctx context.Context, id, by string, rate int64) (model.Job, error)
}

// Migrations is a migrate.Runner.
type Migrations interface {
	Pass(secret string) (model.Pass, bool)
}

// Notifier is a notify.Sender.
type Notifier interface {
	Receivers() ([]model.ReceiverStatus, error)
	Test(ctx context.Context, name string) ([]model.NotifyTest, error)
}
