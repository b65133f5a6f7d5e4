package fsm

import (
	"errors"

	"github.com/theseusd/theseus/model"
)

// OpAuthorityPut changes the CAs of the API.
const OpAuthorityPut Op = "authority.put"

// AuthorityPut is how they are from now on, if nobody has changed them meanwhile. Each change
// counts one.
type AuthorityPut struct {
	Authorities model.Authorities `json:"authorities"`
}

var keyAuthorities = []byte("authorities")

func authorityOps() map[Op]op {
	return map[Op]op{OpAuthorityPut: with(putAuthorities, AuthorityPut{}).from(6)}
}

// putAuthorities ends the CA of protocol level 5, whose key was for all to read, and the join
// tokens that name a CA which is retired.
func putAuthorities(e entry, c AuthorityPut) error {
	before, _, err := get[model.Authorities](e.tx, bucketRecords, keyAuthorities)
	if err != nil {
		return err
	}
	if c.Authorities.Number != before.Number+1 {
		return ErrConflict
	}
	if len(c.Authorities.Retired) > len(before.Retired) {
		if err := endInvites(e); err != nil {
			return err
		}
	}
	if err := changeCluster(e, func(cluster *model.Cluster) error {
		cluster.CACert, cluster.CAKey = nil, nil
		return nil
	}); err != nil {
		return err
	}
	return e.put(bucketRecords, keyAuthorities, c.Authorities)
}

// endInvites deletes all join tokens: each names the CA that signed when it was made.
func endInvites(e entry) error {
	all, err := NewView(e.tx).JoinTokens()
	for _, t := range all {
		err = errors.Join(err, e.tx.Bucket(bucketInvites).Delete([]byte(t.Hash)), e.tx.Bucket(bucketTokens).Delete([]byte(t.Hash)))
	}
	return err
}

// Authorities are the CAs of the API. A cluster that has the one of protocol level 5 has none, and
// their number is 0.
func Authorities(v *View) (model.Authorities, error) {
	all, _, err := get[model.Authorities](v.tx, bucketRecords, keyAuthorities)
	return all, err
}
