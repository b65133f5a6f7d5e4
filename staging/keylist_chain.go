package staging

import (
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// KeyChain is the sequence of key lists that a member follows. The zero value is empty.
type KeyChain struct {
	Last   KeyList
	Signed model.KeyList // Last in its signed form

	Passed int // lists after Last that were ignored
}

// FollowKeyLists returns the chain that starts at one of the keys in own. lists must be in recorded order. Lists that
// do not continue the chain are ignored.
func FollowKeyLists(own Trust, lists []model.KeyList) KeyChain {
	var c KeyChain
	for _, l := range lists {
		next, err := c.Next(own, l)
		if err != nil {
			c.Passed++
			continue
		}
		c = next
	}
	return c
}

// Next returns the chain extended by one list, or an error if the list does not continue it. The first list
// must be signed by one of the keys in own.
func (c KeyChain) Next(own Trust, signed model.KeyList) (KeyChain, error) {
	l, err := ParseKeyList(signed.List)
	if err != nil {
		return c, err
	}
	if l.After != c.digest() && c.hasResavedCopy(l.After) {
		return c, model.Problemf(model.Conflict, "list %d of trusted keys was made from a copy of list %d with other line ends: "+
			"convert that copy back with dos2unix or unix2dos, and make the new list again", l.Number, c.Last.Number)
	}
	if l.Number != c.Last.Number+1 || l.After != c.digest() {
		return c, model.Problemf(model.Conflict, "list %d of trusted keys does not follow the current one, which is list %d: make the new list again, giving the current one with --after", l.Number, c.Last.Number)
	}
	for _, k := range c.Last.Revoked {
		if !slices.ContainsFunc(l.Revoked, func(o model.TrustedKey) bool { return KeyBytes(o.Key) == KeyBytes(k.Key) }) {
			return c, model.Problemf(model.Refused, "list %d of trusted keys does not list %s as revoked: a revoked key must stay revoked", l.Number, k.Name)
		}
	}
	by, signers := Trust{}, fmt.Sprintf("%d keys of list %d", c.Last.Threshold, c.Last.Number)
	if c.Last.Number > 0 {
		by, err = c.Last.Trust()
	} else {
		by, err = TrustIn(0, own.Keys(), 1)
		signers = "a key that was given to this member with --trusted-key"
	}
	if err == nil {
		err = by.Vouched([]byte(signed.List), []byte(signed.Signatures))
	}
	if err != nil {
		return c, model.Problemf(model.Refused, "list %d of trusted keys: %v: it has to be signed by %s: `theseus package keys sign`", l.Number, err, signers)
	}
	return KeyChain{Last: l, Signed: signed}, nil
}

func (c KeyChain) digest() string {
	if c.Last.Number == 0 {
		return ""
	}
	return digest(c.Signed.List)
}

// hasResavedCopy reports whether sum is the digest of the last list with LF or with CRLF line ends.
func (c KeyChain) hasResavedCopy(sum string) bool {
	plain := strings.ReplaceAll(c.Signed.List, "\r\n", "\n")
	return sum == digest(plain) || sum == digest(strings.ReplaceAll(plain, "\n", "\r\n"))
}

// KeyListAfter parses a list and returns a copy to be edited and signed as the next list in the chain.
func KeyListAfter(text string) (KeyList, error) {
	l, err := ParseKeyList(text)
	l.Number, l.After = l.Number+1, digest(text)
	return l, err
}
