package staging

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// PinnedKeys holds a service's pinned keys after the key lists have been applied.
//
// The service follows the chain that starts at one of its keys. If there is none, it joins a chain at the
// first list that names one of its keys. That list is not verified, so it can only remove keys. Removing keys
// is safe, so a revocation in any list counts too.
type PinnedKeys struct {
	Keys  []string        // the keys that may sign the service's packages
	Lists []model.KeyList // the lists that were applied, in order

	chain KeyChain
	own   bool
}

// PinKeys applies lists to the pinned keys. If own is set, the pinned keys belong to the service. A list can then
// add a key only as the replacement of a key that it removes, and only if one of the service's keys signed the
// list. Otherwise all keys of each list count, as for a member.
func PinKeys(keys []string, own bool, lists []model.KeyList) (PinnedKeys, error) {
	p := PinnedKeys{Keys: slices.Clone(keys), own: own}
	for _, signed := range lists {
		l, err := ParseKeyList(signed.List)
		if err != nil || slices.Contains(p.Lists, signed) {
			continue
		}
		ours, err := TrustIn(0, p.Keys, 1)
		if err != nil {
			return p, err
		}
		vouched := ours.Vouched([]byte(signed.List), []byte(signed.Signatures)) == nil
		names := func(among []model.TrustedKey) bool {
			return slices.ContainsFunc(p.Keys, func(key string) bool { return has(among, key) })
		}
		switch next, err := p.chain.Next(ours, signed); {
		case err == nil:
			p.Keys, p.chain = p.after(l, vouched), next
		case p.chain.Last.Number == 0 && (names(l.Keys) || vouched):
			p.own = true
			p.Keys, p.chain = p.after(l, vouched), KeyChain{Last: l, Signed: signed}
		case !names(l.Revoked):
			continue
		}
		p.Keys = slices.DeleteFunc(p.Keys, func(key string) bool { return has(l.Revoked, key) })
		p.Lists = append(p.Lists, signed)
	}
	return p, nil
}

// after returns the service's keys after applying a list. vouched means that one of the service's keys signed
// the list.
func (p PinnedKeys) after(l KeyList, vouched bool) (keys []string) {
	before := p.chain.Last.Keys
	var gone []string // the names of the removed keys in the previous list; "" for a signer that was in no list
	for _, key := range p.Keys {
		switch i := index(before, key); {
		case !p.own:
		case has(l.Keys, key) || i < 0 && len(before) > 0 || i < 0 && !vouched:
			keys = append(keys, key)
		case i < 0:
			gone = append(gone, "")
		default:
			gone = append(gone, before[i].Name)
		}
	}
	renewed := slices.ContainsFunc(l.Keys, func(k model.TrustedKey) bool { return slices.Contains(gone, k.Name) })
	for _, k := range l.Keys {
		succeeds := vouched && len(gone) > 0 && !has(before, k.Key) && (!renewed || slices.Contains(gone, k.Name))
		if (!p.own || succeeds) && !slices.Contains(keys, k.Key) {
			keys = append(keys, k.Key)
		}
	}
	return keys
}

func index(among []model.TrustedKey, key string) int {
	return slices.IndexFunc(among, func(k model.TrustedKey) bool { return KeyBytes(k.Key) == KeyBytes(key) })
}

func has(among []model.TrustedKey, key string) bool { return index(among, key) >= 0 }

// Verify accepts a package that is signed by one of the service's keys and meets the last list's threshold.
func (p PinnedKeys) Verify(proof Proof) (Facts, error) {
	if p.chain.Last.Threshold > 1 {
		trust, err := p.chain.Last.Trust()
		if err == nil {
			_, err = proof.Verify(trust)
		}
		if err != nil {
			return Facts{}, err
		}
	}
	trust, err := TrustIn(0, p.Keys, 1)
	if err != nil {
		return Facts{}, err
	}
	facts, err := proof.Verify(trust)
	trust.AllowUnsigned = true
	// Return a different error: the remedy in err is for a member's keys, not a service's.
	if other, damaged := proof.Verify(trust); err != nil && damaged == nil && other.Signer != "" {
		err = model.Problemf(model.Refused, "the package is signed by key %s, which is not trusted here: get it from its publisher; or, if that key should be trusted, pin its public key with --trusted-key", other.Signer)
	}
	return facts, err
}
