package model

import (
	"slices"
	"time"
)

// MigrationPhase determines when a migration runs.
type MigrationPhase string

const (
	// Expand prepares for the new data format before the first member restarts. The previous
	// version must work with its result.
	Expand MigrationPhase = "expand"
	// Offline converts the data of a service while all of its instances are stopped. Theseus's own data has no
	// such phase.
	Offline MigrationPhase = "offline"
	// Migrate converts the data once every member runs the new version. A rollback is possible
	// until completion, so the previous version must still be able to read the result.
	Migrate MigrationPhase = "migrate"
	// Contract runs after completion, and removes data that only the previous version needed.
	Contract MigrationPhase = "contract"
	// Task is any other one-time work after completion.
	Task MigrationPhase = "task"
)

// MigrationPhases returns the phases of Theseus's own migrations in the order in which they run.
func MigrationPhases() []MigrationPhase { return []MigrationPhase{Expand, Migrate, Contract, Task} }

// Migration is a program in a package that converts data. One member runs it, and it takes effect
// once.
type Migration struct {
	Name   string         `json:"name"`
	Phase  MigrationPhase `json:"phase"`
	Memory int64          `json:"memory,omitempty"` // limit in bytes; 0: no limit
	// Deadline limits each attempt, excluding pauses. 0 means DefaultMigrationDeadline.
	Deadline time.Duration `json:"deadline,omitempty"`
	// Stall is how long it may block writes without progress. 0 means DefaultStall.
	Stall  time.Duration     `json:"stall,omitempty" level:"5"`
	Undo   bool              `json:"undo,omitempty" level:"5"` // the migration can reverse its changes
	Images map[string]string `json:"images"`                   // platform to sha256:<hex> of the program

	// Service is set in a package of services. The migration is then a command of that service, without Images.
	Service string `json:"service,omitempty" level:"12"`
	// AtStart marks an offline migration without a command. The service converts its data when it starts.
	AtStart bool `json:"at-start,omitempty" level:"12"`
	// UndoReadsBackup is set if the undo command names $THESEUS_BACKUP.
	UndoReadsBackup bool `json:"undo-reads-backup,omitempty" level:"12"`
}

// DefaultMigrationDeadline limits one attempt, excluding pauses, unless the package sets a limit.
const DefaultMigrationDeadline = 24 * time.Hour

// DefaultStall is how long a migration may block writes without progress, unless the run or the
// package sets a limit.
const DefaultStall = 2 * time.Minute

// Migration returns the package's migration of that name, or nil.
func (a Archive) Migration(name string) *Migration {
	i := slices.IndexFunc(a.Migrations, func(m Migration) bool { return m.Name == name })
	if i < 0 {
		return nil
	}
	return &a.Migrations[i]
}

// MigrationsOf returns the package's migrations of one phase, in their order.
func (a Archive) MigrationsOf(phase MigrationPhase) (all []Migration) {
	for _, m := range a.Migrations {
		if m.Phase == phase {
			all = append(all, m)
		}
	}
	return all
}

// Values of Options.Mode.
const (
	// ModeComplete, the default, migrates as part of the upgrade and blocks other writes meanwhile.
	ModeComplete = "complete"
	// ModeBackground migrates while the cluster serves writes, and leaves completion to an
	// operator.
	ModeBackground = "background"
)

// JobMigration holds the additional state of a job that runs a migration.
type JobMigration struct {
	Upgrade string         `json:"upgrade"` // ID
	Phase   MigrationPhase `json:"phase"`
	Holds   bool           `json:"holds"`  // other writes are refused while it runs
	Rate    int64          `json:"rate"`   // maximum items per second; 0: no limit
	Gentle  bool           `json:"gentle"` // after each period of work, the migration sleeps for the same time
	Paused  string         `json:"paused"` // who paused it; "" if not paused

	// PausedAt is when Paused was set, from protocol level 8 on.
	PausedAt string `json:"paused-at,omitempty"`
	// Stalled is set if the migration was paused because it made no progress, from protocol level 8 on.
	Stalled bool `json:"stalled,omitempty"`

	// Began is when the current attempt started, and From is its progress at that time. Told is the time of its
	// last checkpoint. They are used to display the rate. Times are RFC 3339.
	Began string `json:"began"`
	From  int64  `json:"from"`
	Told  string `json:"told"`

	Undo bool `json:"undo,omitempty"` // the job reverses the migration

	// Recent holds the current attempt's checkpoints of about the last minute, oldest first.
	Recent []Reached `json:"recent,omitempty"`

	Service *ServiceJob `json:"service,omitempty" level:"12"` // nil for a migration of Theseus's own data
}

// Reached is a migration's progress at a time (RFC 3339).
type Reached struct {
	At   string `json:"at"`
	Done int64  `json:"done"`
}

const (
	recentSpan  = time.Minute     // the period that Recent covers
	recentEvery = 5 * time.Second // the least interval between its entries
)

// Reach adds a checkpoint to Recent, at most one every five seconds. Of the checkpoints older than
// a minute it keeps only the newest.
func (m *JobMigration) Reach(at string, done int64) {
	now, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return
	}
	since := func(r Reached) time.Duration {
		t, _ := time.Parse(time.RFC3339Nano, r.At) // parsed successfully when it was added
		return now.Sub(t)
	}
	for len(m.Recent) > 1 && since(m.Recent[1]) >= recentSpan {
		m.Recent = m.Recent[1:]
	}
	if n := len(m.Recent); n == 0 || since(m.Recent[n-1]) >= recentEvery {
		m.Recent = append(m.Recent, Reached{At: at, Done: done})
	}
}

// MigrationReport is the progress of an upgrade's migrations.
type MigrationReport struct {
	Version string `json:"version"` // the target version; "" without an upgrade
	Mode    string `json:"mode"`    // ModeComplete or ModeBackground
	State   string `json:"state"`   // none, waiting, running, paused, failed, done or completed
	What    string `json:"what"`    // the state as a sentence, with any remedy
	MigrationCount
	Migrations []MigrationProgress `json:"migrations"`
}

// MigrationProgress is the progress of one migration.
type MigrationProgress struct {
	Name     string         `json:"name"`
	Phase    MigrationPhase `json:"phase"`
	State    string         `json:"state"` // waiting, running, paused, failed or done
	Job      string         `json:"job"`   // ID of its latest job; "" if none
	Attempts int            `json:"attempts"`
	Error    string         `json:"error"`
	MigrationCount
}

// MigrationCount holds progress in items, and its rate.
type MigrationCount struct {
	Done    int64   `json:"done"`
	Total   int64   `json:"total"` // 0 if unknown
	Percent int     `json:"percent"`
	Rate    float64 `json:"rate"` // recent items per second; 0 if unknown
	ETA     int64   `json:"eta"`  // seconds; -1 if unknown
}

// Pass is a migration's access to the API. It covers only profiles, and is valid only while its
// attempt is the current one.
type Pass struct {
	Job    string
	Epoch  int
	Action string
	Reads  bool // read-only
}
