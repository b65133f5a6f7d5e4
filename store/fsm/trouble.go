package fsm

import "github.com/theseusd/theseus/model"

// OpTroublesPut replaces the open troubles and queues the messages about the change. One command
// does both, so a change of leader neither loses nor repeats a message.
const OpTroublesPut Op = "troubles.put"

// Troubles is the record of the open troubles.
type Troubles struct {
	Revision int             `json:"revision"`
	Open     []model.Trouble `json:"open,omitempty"` // oldest first
}

// TroublesPut is the body of OpTroublesPut.
type TroublesPut struct {
	After   int             `json:"after"` // the revision that it replaces
	Open    []model.Trouble `json:"open,omitempty"`
	Notices []model.Notice  `json:"notices,omitempty"`
}

var keyTroubles = []byte("troubles")

func troubleOps() map[Op]op {
	return map[Op]op{OpTroublesPut: with(putTroubles, TroublesPut{}).from(7)}
}

// Troubles returns the record of the open troubles.
func (v *View) Troubles() (Troubles, error) {
	t, _, err := get[Troubles](v.tx, bucketRecords, keyTroubles)
	return t, err
}

func putTroubles(e entry, c TroublesPut) error {
	t, err := NewView(e.tx).Troubles()
	if err != nil {
		return err
	}
	if t.Revision != c.After {
		return ErrConflict
	}
	err = e.changeOutbox(nil, func(b *OutboxRecord) (changed bool) {
		for _, n := range c.Notices {
			n.At = e.at
			changed = b.Add(n) || changed
		}
		return changed
	})
	if err != nil {
		return err
	}
	return e.put(bucketRecords, keyTroubles, Troubles{Revision: t.Revision + 1, Open: c.Open})
}

// DownSince returns when a member was announced as down, or "" if it counts as up.
func (t Troubles) DownSince(member string) string {
	for _, one := range t.Open {
		for _, h := range one.Hosts {
			if one.Type == model.NoticeMemberDown && h.ID == member && h.Ended == "" {
				return one.Since
			}
		}
	}
	return ""
}
