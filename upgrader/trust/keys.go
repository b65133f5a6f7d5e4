package trust

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/keylist"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Config is what Keys are made of.
type Config struct {
	Own     staging.Trust // what the machine says: --trusted-key and --allow-unsigned
	Records ledger.Records
	// Package opens this member's own copy of an archive.
	Package func(context.Context, model.Archive) (*staging.Package, error)
}

// Keys are those that this member trusts. They may be asked at any time.
type Keys struct {
	Config

	mu    sync.Mutex // held for what follows
	seen  []model.KeyList
	chain keylist.Chain // that follows from seen
	last  stated        // of the last package
}

// New makes Keys.
func New(c Config) *Keys { return &Keys{Config: c} }

// follow is the chain of lists that counts here, and how many are on record.
func (k *Keys) follow() (c keylist.Chain, have int, err error) {
	var lists []model.KeyList
	err = k.Records.View(func(v *fsm.View) (err error) {
		lists, err = v.KeyLists()
		return err
	})
	k.mu.Lock()
	defer k.mu.Unlock()
	if err == nil && !slices.Equal(lists, k.seen) {
		k.seen, k.chain = lists, keylist.Follow(k.Own, lists)
	}
	return k.chain, len(lists), err
}

// Now is whose packages are accepted.
func (k *Keys) Now() (staging.Trust, error) {
	c, _, err := k.follow()
	if err != nil || c.Last.Number == 0 {
		return k.Own, err
	}
	t, err := c.Last.Trust()
	t.AllowUnsigned = k.Own.AllowUnsigned
	return t, err
}

// Next returns how many lists are on record, if one more would count here.
func (k *Keys) Next(l model.KeyList) (have int, err error) {
	c, have, err := k.follow()
	if err == nil {
		_, err = c.Next(k.Own, l)
	}
	return have, err
}

// Trusted is what people see of it.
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

// Issues are why this member does not go by the lists that the others may go by.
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

func (k *Keys) issue(c keylist.Chain, have int) string {
	switch {
	case have == 0:
		return ""
	case k.Own.AllowUnsigned:
		return "it accepts any package, whatever the list of trusted keys says: start it without --allow-unsigned"
	case c.Last.Number == 0:
		return "none of its own trusted keys begins a list of trusted keys of the cluster, so that it goes by its own alone: start it with the --trusted-key of the other members, or install a new first list (docs/keys.md)"
	case c.Passed > 0:
		return "another list of trusted keys was installed after the one that it goes by, and none of its own trusted keys begins that: start it with the --trusted-key of the other members alone (docs/keys.md)"
	}
	return ""
}

// Vouch holds a package on record, open, to the keys that are trusted now, and the record to what
// they have signed.
func (k *Keys) Vouch(pkg *staging.Package, a model.Archive) error {
	v, err := k.remember(pkg, a)
	if err != nil {
		return err
	}
	return k.judge(v.proof, a)
}

// Check is Vouch for this member's own copy. One that is here no more is not held to anything.
func (k *Keys) Check(ctx context.Context, a model.Archive) error {
	v, err := k.recall(ctx, a)
	if errors.Is(err, fsm.ErrNotFound) {
		return nil
	}
	if err != nil {
		return err
	}
	return k.judge(v.proof, a)
}

func (k *Keys) judge(p staging.Proof, a model.Archive) error {
	t, err := k.Now()
	if err != nil {
		return err
	}
	facts, err := p.Verify(t)
	if err == nil && !states(a, facts) {
		err = model.Problemf(model.Refused, "the package is for other programs than the record of the upgrade states: unstage it, and stage it again")
	}
	return err
}

// states reports whether a record has the programs that were signed. It may leave migrations out.
func states(a model.Archive, signed staging.Facts) bool {
	for _, m := range a.Migrations {
		if !slices.ContainsFunc(signed.Migrations, func(s model.Migration) bool {
			return s.Name == m.Name && s.Phase == m.Phase && maps.Equal(s.Images, m.Images)
		}) {
			return false
		}
	}
	return a.Service == signed.Service && pass.SameBuilds(a.Services, signed.Services) && a.Version == signed.Version && maps.Equal(a.Images, signed.Images) && maps.Equal(a.CLIs, signed.CLIs)
}
