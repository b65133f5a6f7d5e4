package upgrade

import (
	"os"
	"path/filepath"
	"testing"
)

func TestPassphrase_TrailingNewline(t *testing.T) {
	file := filepath.Join(t.TempDir(), "phrase")
	for text, want := range map[string]string{"open sesame": "open sesame", " a b \r\n": " a b ", "x\n\n": "x"} {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		key := keyFlags{passphrase: file}
		if got, err := key.passphrases(); len(got) != 1 || got[0] != want || err != nil {
			t.Errorf("%q: got %q, want %q, %v", text, got, want, err)
		}
	}
}
