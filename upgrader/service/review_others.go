package service

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Another run's work is no evidence against a release. An instance is therefore not judged while its host has another's turn or
// a maintenance, nor for its timeout afterwards. If a run stops a peer, or a service that it relies on, that holds on all hosts.

// othersWork remembers when other work was last seen.
type othersWork struct {
	up       *model.Upgrade
	onHost   map[string]time.Time // by member ID
	anywhere time.Time
}

func newOthersWork(up *model.Upgrade) *othersWork {
	return &othersWork{up: up, onHost: map[string]time.Time{}}
}

func (w *othersWork) note(p ledger.Picture) {
	estate := p.Estate()
	if !estate.IsSeparate(w.up) {
		return
	}
	for _, l := range estate.Foreign(w.up) {
		w.onHost[l.Host] = time.Now()
		if l.Run != nil && estate.Interrupts(l, w.up) { // a maintenance may last for days
			w.anywhere = time.Now()
		}
	}
}

// excuses reports whether an instance may still recover from other work.
func (w *othersWork) excuses(d suspect) bool {
	grace := w.up.Archive.Build(d.row.Service).Timeout
	if d.crashed {
		grace += agent.CrashMemory
	}
	return time.Since(w.onHost[d.row.ID]) < grace || time.Since(w.anywhere) < grace
}
