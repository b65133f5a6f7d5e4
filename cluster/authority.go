package cluster

import (
	"context"
	"errors"
	"time"

	"github.com/theseusd/theseus/internal/os/sleep"
)

// The code in authority*.go manages the CAs that API clients trust, and issues each member's API
// certificate.
//
// A CA's private key is stored as one encrypted copy per voter. A member without a copy, such as an
// observer, asks a voter to sign. When a holder of a copy is removed, the leader creates a new CA.
// Clients need the new CA first, so the old one keeps signing until an operator retires it. For the
// same reason, only an operator can replace a pending CA.
//
// All pending work is derived from the records and the Raft configuration, so a new leader can
// continue it. Members do not use these CAs to authenticate each other.

// Paths of the CA calls between members.
const (
	pathCertify = "/certify"
	pathChange  = "/authority"
	pathTaken   = "/authority/taken"
	pathCopies  = "/authority/copies"
)

const (
	caCheckInterval = 10 * time.Minute // between checks while the records do not change
	caRetryDelay    = time.Second      // after a failure; also the minimum time between checks
)

// maintainCAs reconciles certificates and CAs whenever the records change, until ctx is done.
func (n *Node) maintainCAs(ctx context.Context) {
	for last, logged := "", ""; ctx.Err() == nil; {
		changed, next := n.Store.Steered(), caCheckInterval
		text := ""
		err := errors.Join(n.issueCertificates(false, n.voterSigner(ctx)), n.putKey(ctx), n.reconcileCAs(ctx))
		if err != nil {
			text = err.Error()
		}
		if done, failed := n.distrust(ctx); err != nil || failed != nil || !done {
			next = caRetryDelay
		}
		if text != "" && text == last && text != logged { // log an error only if it repeats: a single failure is normal until a joiner is recorded
			n.Log.Warn("could not maintain the API certificates; retrying", "error", text)
			logged = text
		}
		last = text
		select {
		case <-changed:
		case <-time.After(next):
		case <-ctx.Done():
		}
		if !n.Keys.Serving() {
			continue // skip the pause: clients are waiting for a certificate
		}
		sleep.For(ctx, caRetryDelay)
	}
}
