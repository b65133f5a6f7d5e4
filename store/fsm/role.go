package fsm

import "github.com/theseusd/theseus/model"

// OpMemberRole records a member's new role, just before the leader changes its vote.
const OpMemberRole Op = "member.role"

// MemberRole is refused while a lease is held, because that was granted for the present voters.
type MemberRole struct {
	ID       string `json:"id"`
	Observer bool   `json:"observer"`
}

func setMemberRole(e entry, c MemberRole) error {
	estate, err := NewView(e.tx).estate()
	if err != nil {
		return err
	}
	m, known := estate.Members[c.ID]
	if !known {
		return ErrNotFound
	}
	if len(estate.Leases()) > 0 {
		return ErrConflict
	}
	m.Observer = c.Observer
	return e.put(bucketMembers, []byte(m.ID), m)
}

// putReported stores a member's report with its recorded role, since the member may not have seen a change of that yet.
func putReported(e entry, m model.Member) error {
	b, err := behaviourIn(e.tx)
	if err != nil {
		return err
	}
	old, known, err := get[model.Member](e.tx, bucketMembers, []byte(m.ID))
	if err != nil {
		return err
	}
	if known && b.estate {
		m.Observer = old.Observer
	}
	if !known {
		if err := rejoin(e, m); err != nil {
			return err
		}
	}
	return e.put(bucketMembers, []byte(m.ID), m)
}

// Leases describes each lease that is held.
func (v *View) Leases() (all []string, err error) {
	estate, err := v.estate()
	for _, l := range estate.Leases() {
		all = append(all, estate.Describe(l))
	}
	return all, err
}
