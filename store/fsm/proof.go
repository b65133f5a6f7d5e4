package fsm

import (
	"errors"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// OpHostProof stores a host's record of the versions that it has run.
const OpHostProof Op = "host.proof"

// HostProof is the body of OpHostProof. It is refused unless the record has the revision of the stored one.
type HostProof struct {
	Member string      `json:"member"`
	Host   patch.Proof `json:"host"`
	// Withhold holds the versions that another tool has taken back on that host.
	Withhold []model.Withheld `json:"withhold,omitempty"`
}

func proofKey(member string) []byte { return []byte("host-proof/" + member) }

// HostProof returns the record of a member's host, or the zero Host. Backups leave it out.
func (v *View) HostProof(member string) (patch.Proof, error) {
	h, _, err := get[patch.Proof](v.tx, bucketRecords, proofKey(member))
	return h, err
}

func putHostProof(e entry, c HostProof) error {
	v := NewView(e.tx)
	if _, err := v.Member(c.Member); err != nil {
		return err
	}
	old, err := v.HostProof(c.Member)
	if err != nil {
		return err
	}
	if old.Revision != c.Host.Revision {
		return ErrConflict
	}
	for _, one := range c.Withhold {
		one.By = "theseus"
		one.Downgraded = true
		// If the list is full, the record alone keeps the version from the other hosts.
		if err := withhold(e, one); err != nil && !errors.Is(err, ErrInvalid) {
			return err
		}
	}
	c.Host.Revision++
	return put(e.tx, bucketRecords, proofKey(c.Member), c.Host)
}
