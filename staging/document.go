package staging

import (
	"errors"
	"fmt"

	"github.com/theseusd/theseus/internal/textfile"
	"github.com/theseusd/theseus/model"
)

// SignDocument is a signature over a text that is no package, such as the index
// of a catalog, in minisign's format. The comment is signed too.
func (k Key) SignDocument(text []byte, comment string) []byte { return k.sign(text, comment) }

// AddSignature is SignDocument beside the signatures that others have made of the text.
func (k Key) AddSignature(there, text []byte, comment string) ([]byte, error) {
	return k.beside(there, k.sign(text, comment))
}

// Vouched returns why signatures over a text are not those of as many trusted keys as are
// needed. It allows nothing that is unsigned.
func (t Trust) Vouched(text, signatures []byte) error {
	by, err := t.verify(text, signatures)
	switch {
	case errors.Is(err, errMisfit):
		return fmt.Errorf("the signature of key %s %w", by.signer, err)
	case err != nil:
		return fmt.Errorf("its signatures %w", err)
	case !by.trusted:
		return errors.New(t.short(by))
	}
	return nil
}

// JudgeDocument holds the document called name, such a text, to its signature; a
// nil one means that it has none. It answers the ids of the keys that signed, "" if
// none did.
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
	case errors.Is(err, errMisfit):
		return "", model.Problemf(model.Refused, "the signature of key %s does not match %s: it was changed after it was signed, or is being replaced right now; try again, then ask its owner", by.signer, name)
	case !by.trusted && !t.AllowUnsigned && t.Needs > 1:
		return "", model.Problemf(model.Refused, "%s: %s", name, t.short(by))
	case !by.trusted && !t.AllowUnsigned:
		return "", model.Problemf(model.Refused, "%s is signed by key %s, which is not trusted here: add its public key to the trusted keys if it should be", name, by.signer)
	}
	return by.signer, nil
}
