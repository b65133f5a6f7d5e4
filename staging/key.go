package staging

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"

	"aead.dev/minisign"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// Key is a private key that signs packages.
type Key struct{ private minisign.PrivateKey }

// Public returns the public key in base64, as --trusted-key takes it.
func (k Key) Public() string { return k.private.Public().(minisign.PublicKey).String() }

// ID returns the key's ID as the minisign tool prints it.
func (k Key) ID() string { return keyID(k.private.ID()) }

// sign signs the hash of message, which is the minisign tool's default, and the comment. The result
// is deterministic.
func (k Key) sign(message []byte, comment string) []byte {
	r := minisign.NewReader(bytes.NewReader(message))
	if _, err := io.Copy(io.Discard, r); err != nil {
		panic("reading from memory: " + err.Error()) // unreachable
	}
	return r.SignWithComments(k.private, comment, "signature from theseus key "+k.ID())
}

// Keygen creates a minisign key pair: the private key in path, readable only by its owner, and the
// public key in path.pub. An empty passphrase leaves the private key unencrypted. Existing files
// are not overwritten.
func Keygen(path, passphrase string) error {
	for _, p := range []string{path, path + ".pub"} {
		if _, err := os.Lstat(p); !errors.Is(err, fs.ErrNotExist) {
			return model.Problemf(model.Conflict, "make a key: %s already exists: choose another name, or move it away", p)
		}
	}
	public, private, err := minisign.GenerateKey(nil)
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	secret, err := marshalKey(private, passphrase)
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	shown, err := public.MarshalText()
	if err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	if err := durable.Write(path, 0o600, writeBytes(append(secret, '\n'))); err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	if err := durable.Write(path+".pub", 0o644, writeBytes(append(shown, '\n'))); err != nil {
		return fmt.Errorf("make a key: %w", err)
	}
	return nil
}

func marshalKey(private minisign.PrivateKey, passphrase string) ([]byte, error) {
	if passphrase == "" {
		return private.MarshalText()
	}
	return minisign.EncryptKey(passphrase, private)
}

// LoadKey reads a private key. The passphrase is ignored if the key is not encrypted.
func LoadKey(path, passphrase string) (Key, error) {
	text, err := textfile.ReadArmored(path)
	if err != nil {
		return Key{}, fmt.Errorf("read the key: %w", err)
	}
	if text = bytes.TrimSpace(text); bytes.HasPrefix(text, []byte("untrusted comment:")) {
		_, text, _ = bytes.Cut(text, []byte("\n"))
	}
	var k Key
	if !minisign.IsEncrypted(text) {
		if err := k.private.UnmarshalText(text); err != nil {
			return Key{}, model.Problemf(model.Malformed, "read the key: %s is not a minisign private key (%v): make one with `theseus package keygen --key FILE`", path, err)
		}
		return k, nil
	}
	k.private, err = minisign.DecryptKey(passphrase, text) // minisign also encrypts with an empty passphrase
	if err != nil && passphrase == "" {
		return Key{}, model.Problemf(model.Refused, "read the key: %s is encrypted: give its passphrase with --passphrase-file", path)
	}
	if err != nil {
		return Key{}, model.Problemf(model.Refused, "read the key: wrong passphrase for %s: give the one it was made with", path)
	}
	return k, nil
}
