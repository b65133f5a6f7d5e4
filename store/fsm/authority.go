package fsm

import (
	"errors"

	"github.com/theseusd/theseus/model"
)

// OpAuthorityPut changes the CAs of the API.
const OpAuthorityPut Op = "authority.put"

// AuthorityPut replaces the API's CAs, unless they have changed since the proposer read them. Each change
// increments Authorities.Number.
type AuthorityPut struct {
	Authorities model.Authorities `json:"authorities"`
}

var keyAuthorities = []byte("authorities")

func authorityOps() map[Op]op {
	return map[Op]op{OpAuthorityPut: with(putAuthorities, AuthorityPut{}).from(6)}
}

// putAuthorities stores the CAs. It also removes the CA of protocol level 5, whose key every member could
// read, and the join tokens that name a retired CA.
func putAuthorities(e entry, c AuthorityPut) error {
	before, _, err := get[model.Authorities](e.tx, bucketRecords, keyAuthorities)
	if err != nil {
		return err
	}
	if c.Authorities.Number != before.Number+1 {
		return ErrConflict
	}
	if len(c.Authorities.Retired) > len(before.Retired) {
		if err := deleteJoinTokens(e); err != nil {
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

// deleteJoinTokens deletes all join tokens, since each names the CA that was signing when it was created.
func deleteJoinTokens(e entry) error {
	all, err := NewView(e.tx).JoinTokens()
	for _, t := range all {
		err = errors.Join(err, e.tx.Bucket(bucketInvites).Delete([]byte(t.Hash)), e.tx.Bucket(bucketTokens).Delete([]byte(t.Hash)))
	}
	return err
}

// Authorities returns the API's CAs. For a cluster that still has the CA of protocol level 5, the list is
// empty and its number is 0.
func Authorities(v *View) (model.Authorities, error) {
	all, _, err := get[model.Authorities](v.tx, bucketRecords, keyAuthorities)
	return all, err
}
