package staging

import (
	"bytes"
	"errors"
	"fmt"
	"slices"
	"strings"

	"aead.dev/minisign"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// signature is the result of checking a text's signatures.
type signature struct {
	signer  string   // IDs of the signing keys; "" if unsigned
	valid   []string // the distinct trusted keys among them, in base64
	trusted bool     // valid has enough keys
	comment string   // the first valid key's signed comment, if trusted
}

var (
	errUnreadable = errors.New("cannot be read")
	errMismatch   = errors.New("does not match")
)

// resavedError is the mismatch of a text that was signed with other line ends, or in another encoding.
type resavedError struct{ signed, tool string }

func (e resavedError) Error() string {
	return "it was signed as UTF-8 with " + e.signed + " line ends, and has since been saved in another form, perhaps by Git or an editor: " +
		"convert it back with " + e.tool + ", or sign it again"
}

// mismatch returns why a key has not signed message. It only explains: the signature of another form is never accepted.
func mismatch(key minisign.PublicKey, message, one []byte) error {
	plain := textfile.Normalize(message)
	if minisign.Verify(key, plain, one) {
		return resavedError{"LF", "dos2unix"}
	}
	if minisign.Verify(key, bytes.ReplaceAll(plain, []byte("\n"), []byte("\r\n")), one) {
		return resavedError{"CRLF", "unix2dos"}
	}
	return errMismatch
}

// signatureLines is the number of lines in one signature. Several signatures are concatenated; the minisign
// tool reads only the first.
const signatureLines = 4

// forEachSignature calls do for every signature in text, which must have at least one.
func forEachSignature(text []byte, do func(one []byte, s minisign.Signature) error) error {
	for more := true; more; more = len(text) > 0 {
		var one []byte
		one, text = cut(text)
		var s minisign.Signature
		if err := s.UnmarshalText(one); err != nil {
			return fmt.Errorf("%w (%w)", errUnreadable, err)
		}
		if err := do(one, s); err != nil {
			return err
		}
	}
	return nil
}

// cut splits off the first signature.
func cut(text []byte) (first, rest []byte) {
	end := 0
	for range signatureLines {
		i := bytes.IndexByte(text[end:], '\n')
		if i < 0 {
			return text, nil
		}
		end += i + 1
	}
	return text[:end], bytes.TrimLeft(text[end:], "\r\n")
}

// verify returns the keys that signed message, and whether enough of them are trusted. A bad signature from a
// trusted key yields errMismatch or a resavedError.
func (t Trust) verify(message, text []byte) (by signature, err error) {
	var ids []string
	err = forEachSignature(text, func(one []byte, s minisign.Signature) error {
		ids = append(ids, keyID(s.KeyID))
		key, err := t.signingKey(message, one, s.KeyID)
		if err != nil {
			ids = ids[len(ids)-1:] // name only the offending key
			return err
		}
		if key == nil || slices.ContainsFunc(by.valid, func(other string) bool { return KeyBytes(other) == KeyBytes(key.String()) }) {
			return nil
		}
		if by.valid = append(by.valid, key.String()); len(by.valid) == 1 {
			by.comment = s.TrustedComment
		}
		return nil
	})
	by.signer, by.trusted = strings.Join(ids, ", "), err == nil && len(by.valid) >= max(t.Needs, 1)
	if !by.trusted {
		by.comment = ""
	}
	return by, err
}

// signingKey returns the trusted key with the given ID that signed message, or nil.
func (t Trust) signingKey(message, one []byte, id uint64) (*minisign.PublicKey, error) {
	var err error
	for _, key := range t.keys {
		if key.ID() != id {
			continue
		}
		if minisign.Verify(key, message, one) {
			return &key, nil
		}
		err = mismatch(key, message, one)
	}
	return nil, err
}

// appendSignature appends own to the existing signatures, dropping any earlier one by k.
func (k Key) appendSignature(existing, own []byte) ([]byte, error) {
	if len(existing) == 0 {
		return own, nil
	}
	var all []byte
	err := forEachSignature(existing, func(one []byte, s minisign.Signature) error {
		if s.KeyID != k.private.ID() {
			all = append(append(all, bytes.TrimRight(one, "\r\n")...), '\n')
		}
		return nil
	})
	return append(all, own...), err
}

// keyID formats a key's ID as the minisign tool does.
func keyID(id uint64) string { return fmt.Sprintf("%X", id) }
