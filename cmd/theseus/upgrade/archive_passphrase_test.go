package upgrade

import (
	"crypto/ed25519"
	"crypto/subtle"
	"encoding/base64"
	"encoding/binary"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"golang.org/x/crypto/blake2b"
	"golang.org/x/crypto/scrypt"

	"github.com/theseusd/theseus/internal/testrig/savedas"
)

// encryptedKey returns a minisign key with a cheap key derivation: the usual one takes 1 GiB.
func encryptedKey(t *testing.T, passphrase string) []byte {
	t.Helper()
	salt := make([]byte, 32)
	secret := slices.Concat([]byte("key's id"), ed25519.NewKeyFromSeed(salt))
	sum := blake2b.Sum256(slices.Concat([]byte("Ed"), secret))
	stream, err := scrypt.Key([]byte(passphrase), salt, 1024, 8, 1, len(secret)+len(sum))
	if err != nil {
		t.Fatal(err)
	}
	subtle.XORBytes(stream, stream, slices.Concat(secret, sum[:]))
	costs := binary.LittleEndian.AppendUint64(binary.LittleEndian.AppendUint64(nil, 32<<10), 16<<20)
	return []byte("untrusted comment: test\n" + base64.StdEncoding.EncodeToString(slices.Concat([]byte("EdScB2"), salt, costs, stream)))
}

func TestLoad_Passphrase(t *testing.T) {
	powerShell := savedas.PowerShell("open sesame\n")
	for name, c := range map[string]struct {
		madeWith string
		file     []byte // nil: no --passphrase-file
		refusal  string
	}{
		"empty, without a file": {"", nil, ""},
		"empty, in a file":      {"", []byte("\n"), ""},
		"UTF-16":                {"open sesame", powerShell, ""},
		"UTF-16, undecoded by an earlier release": {string(powerShell), powerShell, ""},
		"binary":     {"\x80\x00\xff", []byte("\x80\x00\xff"), ""},
		"missing":    {"open sesame", nil, "--passphrase-file"},
		"empty file": {"open sesame", []byte{}, "is empty"},
		"wrong":      {"open barley", powerShell, "wrong passphrase"},
	} {
		dir := t.TempDir()
		save := func(name string, raw []byte) string {
			if err := os.WriteFile(filepath.Join(dir, name), raw, 0o600); err != nil {
				t.Fatal(err)
			}
			return filepath.Join(dir, name)
		}
		flags := keyFlags{file: save("key", encryptedKey(t, c.madeWith))}
		if c.file != nil {
			flags.passphrase = save("passphrase", c.file)
		}
		if _, err := flags.load(); (err == nil) != (c.refusal == "") || err != nil && !strings.Contains(err.Error(), c.refusal) {
			t.Errorf("%s: %v, want %q", name, err, c.refusal)
		}
	}
}
