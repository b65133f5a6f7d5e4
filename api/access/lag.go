package access

import (
	"context"
	"net/http"
	"strings"
	"time"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/os/sleep"
)

// A user, a password, a role or a token may just have been written through another member. So this member catches up
// before it refuses a login. A login that its own records accept needs no leader.

const (
	lookupTimeout = 2 * time.Second

	// lookupInterval limits how often refused logins make this member ask the leader. All that arrive in one
	// interval share one lookup (see cluster).
	lookupInterval = 100 * time.Millisecond
)

// catchUp brings the records up to date. If paced is set, it first waits for the next lookupInterval.
func (a *Control) catchUp(ctx context.Context, paced bool) error {
	ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
	defer cancel()
	if paced {
		sleep.For(ctx, time.Until(time.Now().Truncate(lookupInterval).Add(lookupInterval)))
	}
	return a.config.Cluster.ReadIndex(ctx)
}

// whoIsNow is WhoIs, but catches up if a higher role would change the answer to r. The routes of a user judge
// the role themselves, and a new token keeps it for life.
func (a *Control) whoIsNow(r *http.Request, needed Role) (Login, error) {
	if strings.HasPrefix(r.URL.Path, rest.Root+"/users/") {
		needed = Admin
	}
	who, err := a.WhoIs(r)
	if err != nil || who.Role.Covers(needed) {
		return who, err
	}
	if a.catchUp(r.Context(), false) != nil {
		return who, nil // without a leader, the local records decide
	}
	return a.WhoIs(r)
}
