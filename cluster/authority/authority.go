package authority

import (
	"context"
	"errors"
	"log/slog"
	"time"

	"github.com/theseusd/theseus/cluster/commit"
	"github.com/theseusd/theseus/cluster/consensus"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/cluster/route"
)

// The calls that members make of each other about CAs.
const (
	pathCertify = "/certify"
	pathChange  = "/authority"
	pathTaken   = "/authority/taken"
	pathCopies  = "/authority/copies"
)

const (
	lookEvery = 10 * time.Minute // when nothing has changed
	lookAgain = time.Second      // after something has failed, and between two looks at least
)

// Config is what an Authority is made of.
type Config struct {
	Issuer
	Raft    *consensus.Raft
	Calls   *port.Calls
	Router  *route.Router
	Commits *commit.Client
	Log     *slog.Logger
}

// Authority is one member's part in it.
type Authority struct{ Config }

// New registers the calls that other members make.
func New(c Config) *Authority {
	a := &Authority{c}
	c.Calls.Handle(pathCertify, a.answerCertify)
	c.Calls.Handle(pathChange, a.answerChange)
	c.Calls.Handle(pathTaken, a.answerTaken)
	c.Calls.Handle(pathCopies, a.answerCopies)
	return a
}

// Run does what the records ask for, whenever they change, until ctx is over.
func (a *Authority) Run(ctx context.Context) {
	for last, told := "", ""; ctx.Err() == nil; {
		changed, next := a.Store.Changed(), lookEvery
		text := ""
		err := errors.Join(a.issue(false, a.asking(ctx)), a.putKey(ctx), a.tend(ctx))
		if err != nil {
			text = err.Error()
		}
		if done, failed := a.distrust(ctx); err != nil || failed != nil || !done {
			next = lookAgain
		}
		if text != "" && text == last && text != told { // once is nothing: a newcomer is not on record yet, say
			a.Log.Warn("could not maintain the API certificates; retrying", "error", text)
			told = text
		}
		last = text
		select {
		case <-changed:
		case <-time.After(next):
		case <-ctx.Done():
		}
		if !a.Keys.Serving() {
			continue // clients wait
		}
		select {
		case <-time.After(lookAgain):
		case <-ctx.Done():
		}
	}
}
