package host

import (
	"context"

	"github.com/theseusd/theseus/model"
)

// Attempts runs the migrations of a host's services. An attempt outlives its caller and the root helper.
type Attempts interface {
	// Advance starts or stops an attempt as the order says, and returns its state without waiting. An attempt starts
	// at most once. After an error its state is unknown.
	Advance(ctx context.Context, service, image string, order AttemptOrder) (AttemptState, error)
}

// AttemptOrder names an attempt at a migration.
type AttemptOrder struct {
	ID        string `json:"id"`
	Migration string `json:"migration"`
	Checked   bool   `json:"checked,omitempty"` // its check has just found work, and is not asked before run
	Undo      bool   `json:"undo,omitempty"`
	Backup    string `json:"backup,omitempty"`  // for an undo, the name of a directory among the service's backups
	BackUp    bool   `json:"back-up,omitempty"` // run the backup command first, if the migration has work to do
	Start     bool   `json:"start,omitempty"`   // start it, unless the host knows it already
	Stop      bool   `json:"stop,omitempty"`
	After     int64  `json:"after,omitempty"` // the number of lines that the caller has had
}

// AttemptState is the progress or the result of an attempt.
type AttemptState struct {
	Lines []string `json:"lines,omitempty"` // the latest output, as text and with secrets masked
	Count int64    `json:"count,omitempty"` // the number of all lines so far
	Done  int64    `json:"done,omitempty"`
	Total int64    `json:"total,omitempty"`

	// Gone is set once no process of the attempt is left. Only then do the other fields count.
	Gone    bool                  `json:"gone,omitempty"`
	Skipped bool                  `json:"skipped,omitempty"` // the check found nothing to do
	NotRun  bool                  `json:"not-run,omitempty"` // it has failed before a command that changes data
	Failure *model.AttemptFailure `json:"failure,omitempty"`
}
