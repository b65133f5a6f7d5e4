package staging

import (
	"bytes"
	"crypto/ed25519"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"aead.dev/minisign"

	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Trust determines which signatures are accepted. The zero value accepts no package.
type Trust struct {
	keys []minisign.PublicKey
	list int // number of the key list that the keys come from; 0 for local keys

	// Needs is the number of keys that must have signed. 0 means one.
	Needs int
	// AllowUnsigned accepts packages that are unsigned or signed by an unknown key. A bad signature
	// is still refused.
	AllowUnsigned bool
	// AllowUnstamped accepts binaries without a version stamp, and lists them in Facts.Unstamped.
	// Members never set it. A wrong stamp is still refused.
	AllowUnstamped bool
}

// LoadTrust loads minisign public keys. Each element of keys is a key, or the path of a file with
// one or more keys and their comments.
func LoadTrust(keys []string, allowUnsigned bool) (Trust, error) {
	t := Trust{AllowUnsigned: allowUnsigned}
	for _, given := range keys {
		var key minisign.PublicKey
		if err := key.UnmarshalText(bytes.TrimSpace(textfile.Normalize([]byte(given)))); err == nil {
			t.keys = append(t.keys, key)
			continue
		}
		found, err := keysOf(given)
		if err != nil {
			return Trust{}, err
		}
		t.keys = append(t.keys, found...)
	}
	return t, nil
}

func keysOf(path string) ([]minisign.PublicKey, error) {
	text, err := textfile.ReadArmored(path)
	if err != nil {
		return nil, fmt.Errorf("read trusted key: %q is neither a minisign public key nor a file with one: %w", path, err)
	}
	var keys []minisign.PublicKey
	for i, line := range strings.Split(string(text), "\n") {
		if line == "" || strings.HasPrefix(line, "untrusted comment:") {
			continue
		}
		var key minisign.PublicKey
		if err := key.UnmarshalText([]byte(line)); err != nil {
			return nil, model.Problemf(model.Malformed, "read trusted key: %s, line %d: %v; give the .pub file that `theseus package keygen` or minisign -G wrote", path, i+1, err)
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		return nil, model.Problemf(model.Malformed, "read trusted key: %s holds no key; give the .pub file that `theseus package keygen` or minisign -G wrote", path)
	}
	return keys, nil
}

// TrustIn returns a Trust for the base64 keys of one of the cluster's key lists, identified by its number.
func TrustIn(list int, keys []string, needs int) (Trust, error) {
	t := Trust{list: list, Needs: needs}
	for _, text := range keys {
		var key minisign.PublicKey
		if err := key.UnmarshalText([]byte(text)); err != nil || key.String() != text {
			return Trust{}, model.Problemf(model.Malformed, "%q is not a minisign public key: give it as one word, the second line of the .pub file", text)
		}
		t.keys = append(t.keys, key)
	}
	return t, nil
}

// Keys returns the trusted keys in base64.
func (t Trust) Keys() []string {
	all := []string{}
	for _, key := range t.keys {
		all = append(all, key.String())
	}
	return all
}

// KeyBytes returns the Ed25519 bytes of a base64 public key, for comparing keys. It omits the key
// ID, which the author of a .pub file can choose. Input that is not a key is returned unchanged.
func KeyBytes(key string) string {
	raw, err := base64.StdEncoding.DecodeString(key)
	if err != nil || len(raw) < ed25519.PublicKeySize {
		return key
	}
	return string(raw[len(raw)-ed25519.PublicKeySize:])
}

// unsigned accepts or refuses a package without a signature.
func (t Trust) unsigned() (signature, error) {
	if t.AllowUnsigned {
		return signature{}, nil
	}
	return signature{}, archivefile.Refused("it is not signed (no %s): get the signed one from its publisher, or sign it with `theseus package sign`; for tests only, use theseusd --allow-unsigned", archivefile.SignatureName)
}

// checkSignature checks the signatures in text against message.
func (t Trust) checkSignature(message, text []byte) (signature, error) {
	by, err := t.verify(message, text)
	switch {
	case errors.Is(err, errUnreadable):
		return signature{}, archivefile.Refused("%s %v: sign it again with `theseus package sign`", archivefile.SignatureName, err)
	case errors.Is(err, errMismatch):
		return signature{}, archivefile.Refused("the signature of key %s does not match %s: the package was changed after it was signed; get it again from its builder", by.signer, archivefile.SumsName)
	case err != nil:
		return signature{}, archivefile.Refused("the signature of key %s does not match %s: %v", by.signer, archivefile.SumsName, err)
	case by.trusted || t.AllowUnsigned:
		return by, nil
	case t.Needs > 1:
		return signature{}, archivefile.Refused("%s: have it signed by another key with `theseus package sign --add`", t.shortfall(by))
	case t.list > 0:
		return signature{}, archivefile.Refused("%s: have it signed by a key that is in the list, or add the key to a new list", t.shortfall(by))
	}
	return signature{}, archivefile.Refused("%s: verify its origin, and sign it with `theseus package sign`; "+
		"or, if that key should be trusted, start theseusd with --trusted-key and its public key", t.shortfall(by))
}

// shortfall explains that too few trusted keys have signed.
func (t Trust) shortfall(by signature) string {
	switch {
	case t.Needs > 1:
		return fmt.Sprintf("it is signed by %s, and %d of these are trusted here, but %d are required", by.signer, len(by.valid), t.Needs)
	case t.list > 0:
		return fmt.Sprintf("it is signed by key %s, which is not in list %d of trusted keys", by.signer, t.list)
	}
	return fmt.Sprintf("it is signed by key %s, which is not trusted here", by.signer)
}
