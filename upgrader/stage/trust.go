package stage

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/node"
)

// The code in trust*.go tracks the keys that this member accepts package signatures from. The cluster stores a chain
// of signed key lists. If the chain starts at a locally configured key, the member trusts the keys in its
// last list; otherwise it trusts the local keys. A staged package is verified again before it runs, because a
// key may have been revoked since staging.

// Keys tracks the keys that this member trusts. It is safe for concurrent use.
type Keys struct {
	*node.Node
	Own staging.Trust // local configuration: --trusted-key and --allow-unsigned

	mu    sync.Mutex // guards the fields below
	seen  []model.KeyList
	chain staging.KeyChain // derived from seen
	last  packageInfo      // cache for the last package opened
}

// follow returns the chain of key lists that this member accepts, and the number of lists on record.
func (k *Keys) follow() (c staging.KeyChain, have int, err error) {
	lists, err := fsm.Read(k.Records, (*fsm.View).KeyLists)
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil && !slices.Equal(lists, k.seen) {
		k.seen, k.chain = lists, staging.FollowKeyLists(k.Own, lists)
	}
	return k.chain, len(lists), err
}

// Now returns the currently trusted keys.
func (k *Keys) Now() (staging.Trust, error) {
	c, _, err := k.follow()
	if err != nil || c.Last.Number == 0 {
		return k.Own, err
	}
	t, err := c.Last.Trust()
	t.AllowUnsigned = k.Own.AllowUnsigned
	return t, err
}

// Next returns an error unless this member would accept l as the next key list. It also returns the number of
// stored lists.
func (k *Keys) Next(l model.KeyList) (have int, err error) {
	c, have, err := k.follow()
	if err == nil {
		_, err = c.Next(k.Own, l)
	}
	return have, err
}

// Trusted returns the trusted keys for display.
func (k *Keys) Trusted() (model.TrustedKeys, error) {
	c, have, err := k.follow()
	if err != nil {
		return model.TrustedKeys{}, err
	}
	t := model.TrustedKeys{Number: c.Last.Number, Threshold: max(c.Last.Threshold, 1), KeyList: c.Signed, Issue: k.issue(c, have),
		Keys: append([]model.TrustedKey{}, c.Last.Keys...), Revoked: append([]model.TrustedKey{}, c.Last.Revoked...)}
	if t.Number == 0 {
		for _, key := range k.Own.Keys() {
			t.Keys = append(t.Keys, model.TrustedKey{Name: "--trusted-key", Key: key})
		}
	}
	return t, nil
}

// Issues returns the reasons why this member may trust other keys than the rest of the cluster.
func (k *Keys) Issues() []string {
	c, have, err := k.follow()
	if err != nil {
		return []string{fmt.Sprintf("the lists of trusted keys: %v", err)}
	}
	if issue := k.issue(c, have); issue != "" {
		return []string{issue}
	}
	return nil
}

func (k *Keys) issue(c staging.KeyChain, have int) string {
	switch {
	case have == 0:
		return ""
	case k.Own.AllowUnsigned:
		return "it accepts any package, regardless of the list of trusted keys: start it without --allow-unsigned"
	case c.Last.Number == 0:
		return "none of its local trusted keys signed the cluster's first key list, so it trusts only its local keys: start it with the --trusted-key of the other members, or install a new first list (docs/keys.md)"
	case c.Passed > 0:
		return "the cluster has a newer key list that none of its local trusted keys can verify: start it with the --trusted-key of the other members alone (docs/keys.md)"
	}
	return ""
}

// Vouch returns an error unless a currently trusted key has signed an open package, and the package's record
// matches the signed content.
func (k *Keys) Vouch(pkg *staging.Package, a model.Archive) error {
	v, err := k.cacheInfo(pkg, a)
	if err != nil {
		return err
	}
	return k.verify(v.proof, a)
}

// Check is like Vouch, for this member's own copy of a package. It returns nil if there is no copy.
func (k *Keys) Check(ctx context.Context, a model.Archive) error {
	v, err := k.loadInfo(ctx, a)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return k.verify(v.proof, a)
}

func (k *Keys) verify(p staging.Proof, a model.Archive) error {
	t, err := k.Now()
	if err != nil {
		return err
	}
	facts, err := p.Verify(t)
	if err == nil && !matchesSigned(a, facts) {
		err = model.Problemf(model.Refused, "the programs in the package do not match the upgrade record: unstage it, and stage it again")
	}
	return err
}

// matchesSigned reports whether a package's record lists the programs that were signed. The record may omit
// signed migrations.
func matchesSigned(a model.Archive, signed staging.Facts) bool {
	for _, m := range a.Migrations {
		if !slices.ContainsFunc(signed.Migrations, func(s model.Migration) bool {
			return s.Name == m.Name && s.Phase == m.Phase && s.Service == m.Service && maps.Equal(s.Images, m.Images)
		}) {
			return false
		}
	}
	return (a.Hosts != nil) == (len(signed.Debs) > 0) && a.Service == signed.Service && service.SameBuilds(a.Services, signed.Services) && a.Version == signed.Version && maps.Equal(a.Images, signed.Images) && maps.Equal(a.CLIs, signed.CLIs)
}
