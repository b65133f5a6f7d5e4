package staging

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"regexp"
	"slices"
	"sync"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// The code in keylist*.go implements the signed lists of keys that may sign packages.
//
// The cluster shares the lists, but no member or admin can create one. Each list is signed offline
// by as many keys as the previous list requires. The first list of a chain is signed by a key that
// the operator configured on the member's host. A member follows the chain from its own key and
// ignores lists that do not continue it:
//
//	trusted key of a member -(signs)-> list 1 -(its keys sign)-> list 2 -> ...
//
// If two chains start at a member's keys, the first on record wins, so a stolen host key cannot
// start a new chain. If all keys of a list are lost, root replaces the keys on the hosts, and a
// chain that starts at the new keys takes over. Keys do not expire.

// KeyList holds the keys that may sign packages until the next list replaces it.
type KeyList struct {
	Number    int                `json:"number"`
	After     string             `json:"after,omitempty"` // hex SHA-256 of the previous list; "" for the first
	Threshold int                `json:"threshold"`       // signatures required for a package, and for the next list
	Keys      []model.TrustedKey `json:"keys"`
	Revoked   []model.TrustedKey `json:"revoked,omitempty"` // no later list may contain them
}

const (
	textLimit    = 64 << 10 // bytes of a list
	keysLimit    = 32       // keys per list; a package has room for this many signatures
	revokedLimit = 256      // revoked keys
)

var keyName = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[a-zA-Z0-9][a-zA-Z0-9._@-]{0,63}$`) })

// ParseKeyList parses and validates a list.
func ParseKeyList(text string) (l KeyList, err error) {
	if len(text) > textLimit {
		return l, model.Problemf(model.TooLarge, "the list of trusted keys has %d bytes, more than the limit of %d", len(text), textLimit)
	}
	if err := strictjson.Decode([]byte(text), &l); err != nil {
		return l, model.Problemf(model.Malformed, "read the list of trusted keys: %v: make it with `theseus package keys make`", err)
	}
	return l, l.check()
}

// Text returns the list's text for signing.
func (l KeyList) Text() (string, error) {
	if err := l.check(); err != nil {
		return "", err
	}
	text, err := json.MarshalIndent(l, "", "  ")
	return string(text) + "\n", err
}

// Trust returns a Trust for the list's keys.
func (l KeyList) Trust() (Trust, error) {
	var keys []string
	for _, k := range l.Keys {
		keys = append(keys, k.Key)
	}
	return TrustIn(l.Number, keys, l.Threshold)
}

// check validates a list on its own.
func (l KeyList) check() error {
	refuse := func(format string, args ...any) error {
		return model.Problemf(model.Malformed, "the list of trusted keys: "+format, args...)
	}
	switch {
	case l.Number < 1 || (l.Number == 1) != (l.After == ""):
		return refuse("its \"number\" is %d and its \"after\" is %q: the first list must be number 1, and each later list must name its predecessor", l.Number, l.After)
	case len(l.Keys) == 0 || len(l.Keys) > keysLimit || len(l.Revoked) > revokedLimit:
		return refuse("it has %d keys and %d revoked keys: expected 1 to %d keys and at most %d revoked keys", len(l.Keys), len(l.Revoked), keysLimit, revokedLimit)
	case l.Threshold < 1 || l.Threshold > len(l.Keys):
		return refuse("threshold %d: expected 1 to %d, the number of its keys", l.Threshold, len(l.Keys))
	}
	names, keys := map[string]bool{}, map[string]bool{}
	var all []string
	for _, k := range slices.Concat(l.Keys, l.Revoked) {
		if !keyName().MatchString(k.Name) {
			return refuse("name %q: expected letters, digits, - _ . or @, 64 at most", k.Name)
		}
		key := KeyBytes(k.Key) // a revoked key must not return under another ID
		if names[k.Name] || keys[key] {
			return refuse("%s: the name or the key appears twice", k.Name)
		}
		names[k.Name], keys[key], all = true, true, append(all, k.Key)
	}
	_, err := TrustIn(l.Number, all, l.Threshold)
	return err
}

func digest(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}
