package drive

import (
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// answerLifetime is how long a bystander's answer serves; see rollout.Bystanders.
const answerLifetime = time.Minute

// answer records that a process was healthy, and had the same records as the others.
type answer struct {
	run, boot string
	at        time.Time
}

// spared returns the members that the next survey need not ask.
func (d *Driver) spared(p ledger.Picture, up *model.Upgrade) (ids []string) {
	for _, id := range rollout.Bystanders(up, d.See(p, up)) {
		last := d.recent[id]
		same := last.run == up.RunID() && last.boot == p.Members[id].Boot
		if same && d.Now().Sub(last.at) < answerLifetime && d.Cluster.InContact(id) {
			ids = append(ids, id)
		}
	}
	return ids
}

// forgetAnswers drops the answers of p's members, which are asked again.
func (d *Driver) forgetAnswers(p ledger.Picture) {
	for id := range p.Members {
		delete(d.recent, id)
	}
}

// keepAnswers records that p's members have passed a survey.
func (d *Driver) keepAnswers(p ledger.Picture, up *model.Upgrade) {
	if d.recent == nil {
		d.recent = map[string]answer{}
	}
	for id, m := range p.Members {
		d.recent[id] = answer{up.RunID(), m.Boot, d.Now()}
	}
}
