package staging

import (
	"errors"
	"fmt"

	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// SignDocument returns a minisign signature of a text other than a package, such as a catalog's
// index. The comment is signed too.
func (k Key) SignDocument(text []byte, comment string) []byte { return k.sign(text, comment) }

// AddSignature is like SignDocument, but appends the signature to the existing ones.
func (k Key) AddSignature(existing, text []byte, comment string) ([]byte, error) {
	return k.appendSignature(existing, k.sign(text, comment))
}

// Vouched returns an error unless enough trusted keys have signed text. It ignores AllowUnsigned.
func (t Trust) Vouched(text, signatures []byte) error {
	by, err := t.verify(text, signatures)
	switch {
	case errors.Is(err, errMismatch):
		return fmt.Errorf("the signature of key %s %w", by.signer, err)
	case errors.As(err, new(resavedError)):
		return fmt.Errorf("the signature of key %s does not match: %w", by.signer, err)
	case err != nil:
		return fmt.Errorf("its signatures %w", err)
	case !by.trusted:
		return errors.New(t.shortfall(by))
	}
	return nil
}

// JudgeDocument checks the signature of the named document; sig is nil if it has none. It returns
// the IDs of the signing keys, or "" for an unsigned document.
func (t Trust) JudgeDocument(name string, text, sig []byte) (signer string, err error) {
	if sig == nil {
		if t.AllowUnsigned {
			return "", nil
		}
		return "", model.Problemf(model.Refused, "%s is not signed (no %s.minisig): have it signed by a key that you trust, or allow unsigned ones", name, name)
	}
	by, err := t.verify(text, textfile.Normalize(sig))
	switch {
	case errors.Is(err, errUnreadable):
		return "", model.Problemf(model.Refused, "%s.minisig %v: have %s signed again", name, err, name)
	case errors.Is(err, errMismatch):
		return "", model.Problemf(model.Refused, "the signature of key %s does not match %s: it was changed after it was signed, or is being replaced right now; try again, then ask its owner", by.signer, name)
	case err != nil:
		return "", model.Problemf(model.Refused, "the signature of key %s does not match %s: %v", by.signer, name, err)
	case !by.trusted && !t.AllowUnsigned && t.Needs > 1:
		return "", model.Problemf(model.Refused, "%s: %s", name, t.shortfall(by))
	case !by.trusted && !t.AllowUnsigned:
		return "", model.Problemf(model.Refused, "%s is signed by key %s, which is not trusted here: if you trust that key, add its public key to the trusted keys", name, by.signer)
	}
	return by.signer, nil
}
