package deploy

import (
	"context"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// follow is like TrustedKeys, and also stores the lists, so that a caller cannot undo a revocation by omitting its
// list. It needs the install lock.
func follow(s records.Service, a records.Adoption, offered []model.KeyList) (staging.PinnedKeys, error) {
	p, changed, err := s.TrustedKeys(a, offered)
	if err == nil && changed {
		err = disk.WriteJSON(s.File(records.KeyListsFile), p.Lists)
	}
	return p, err
}

// verify returns an error unless a package is signed with one of a service's keys. If the service has no
// pinned keys, the function unpinned supplies them; it may be nil.
func verify(s records.Service, a records.Adoption, o Offer, unpinned func() (staging.Trust, error)) (facts staging.Facts, err error) {
	if len(a.Keys) == 0 {
		if unpinned == nil {
			return facts, host.Refused("%s", s.NoKeys())
		}
		trust, err := unpinned()
		if err != nil {
			return facts, err
		}
		return o.Proof.Verify(trust)
	}
	p, err := follow(s, a, o.Lists)
	if err != nil {
		return facts, err
	}
	if facts, err = p.Verify(o.Proof); err != nil {
		err = host.Refused("%s accepts only packages that are signed with the keys of its adoption or their successors (`theseus service adopt PACKAGE --trusted-key K.pub` changes them): %v", s.Name, err)
	}
	return facts, err
}

// FollowKeys applies the cluster's key lists to a service.
func FollowKeys(ctx context.Context, l records.Local, name string, lists []model.KeyList) error {
	s := l.Service(name)
	unlock, err := s.LockInstall(ctx, records.InstallWait)
	if err != nil {
		return err
	}
	defer unlock()
	a, err := s.ReadFinished()
	if err == nil {
		_, err = follow(s, a, lists)
	}
	return err
}
