package port

import (
	"cmp"
	"errors"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// RemovedError refuses a client that presents the certificate of a removed member.
type RemovedError struct{ model.Removal }

func (e *RemovedError) Error() string {
	name := cmp.Or(e.Name, e.ID)
	when := ""
	if at := timetext.Stored(e.At); !at.IsZero() {
		when = " on " + at.Format(time.RFC3339)
	}
	return name + " was removed from the cluster" + when + ": to join again it needs an empty data directory and a join token"
}

// refusals logs, with a rate limit, requests from removed members and from clients that claim a member's ID
// without its key.
type refusals struct {
	log   *slog.Logger
	tally Tally
}

// note logs a refused connection or call.
func (r *refusals) note(err error, from string) {
	var removed *RemovedError
	var keyErr *pki.KeyError
	switch {
	case errors.As(err, &removed):
		r.logLimited("refused a removed member", removed.ID, from, err)
	case errors.As(err, &keyErr) && keyErr.Other:
		r.logLimited("refused a client that claims a member's ID without its key", keyErr.Member, from, err)
	default:
		r.log.Debug("refused a connection to the member port", "from", from, "error", err)
	}
}

func (r *refusals) logLimited(what, id, from string, reason error) {
	if times, due := r.tally.Due(id); due {
		r.log.Warn(what, "id", id, "from", from, "times", times, "reason", reason)
	}
}
