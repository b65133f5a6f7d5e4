package pki

import (
	"encoding/hex"
	"strings"
	"testing"
)

func FuzzJoinToken(f *testing.F) {
	good, _ := NewJoinToken(strings.Repeat("0a", 32))
	f.Add(good)
	f.Add(strings.Repeat("0a", 32) + ".")
	f.Add("." + good)
	f.Fuzz(func(t *testing.T, token string) {
		fingerprint, secret, err := SplitJoinToken(token)
		if err != nil {
			return
		}
		if raw, err := hex.DecodeString(fingerprint); err != nil || len(raw) != 32 || secret == "" {
			t.Errorf("got fingerprint %q, secret %q", fingerprint, secret)
		}
		if again := fingerprint + "." + secret; again != token {
			t.Errorf("the parts rejoin to %q", again)
		}
	})
}
