package fsm

import (
	"encoding/json"
	"maps"
	"time"

	"github.com/theseusd/theseus/model/evidence"
)

// All hosts share one bound, and the oldest records go first. So each member's observations have a quota, which refills over the
// days of the retention. It follows the member's ID, since a member can change its name.

const (
	quotaShare = 16      // a quota is this part of the bound
	leastQuota = 4 << 20 // bytes
	keyCost    = 64      // bytes of a record's key and envelope, without the host's name
)

// keyQuotas holds a spent for each member ID. Backups leave it out.
var keyQuotas = []byte("quotas")

// spent is the used part of a member's quota for observations.
type spent struct {
	Bytes int64 `json:"bytes"`
	At    int64 `json:"at"` // Unix time
}

// charge takes an observation from its member's quota. It returns ErrInvalid if too little is left.
func (w *evidenceWriter) charge(name string, c HostObserve) error {
	if b, err := behaviourIn(w.tx); err != nil || !b.limitsObserving {
		return err
	}
	raw, err := json.Marshal(c)
	if err != nil {
		return err
	}
	at, err := time.Parse(time.RFC3339, w.at)
	if err != nil {
		return ErrInvalid
	}
	growth := int64(len(raw)+(len(c.Changes)+1)*(keyCost+len(name))) - w.size(evidence.HostPrefix+name)
	before, _, err := get[map[string]spent](w.tx, bucketRecords, keyQuotas)
	if err != nil {
		return err
	}
	own := w.refilled(before[c.Member], at)
	own.Bytes += growth
	if own.Bytes > w.quota() {
		return ErrInvalid
	}
	all := map[string]spent{}
	maps.Copy(all, before)
	all[c.Member] = own
	maps.DeleteFunc(all, func(_ string, s spent) bool { return w.refilled(s, at).Bytes == 0 })
	return put(w.tx, bucketRecords, keyQuotas, all)
}

func (w *evidenceWriter) quota() int64 { return max(int64(w.usage.MiB)<<20/quotaShare, leastQuota) }

// refilled returns an account at a later time. A clock that goes back and forth gains nothing.
func (w *evidenceWriter) refilled(s spent, at time.Time) spent {
	period := int64(max(w.usage.Days, 1)) * 24 * 60 * 60
	now := max(at.Unix(), s.At)
	gained := min(now-s.At, period) * w.quota() / period
	return spent{Bytes: max(s.Bytes-gained, 0), At: now}
}
