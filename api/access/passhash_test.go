package access

import (
	"strings"
	"testing"
)

func TestHash_MatchesOnlyCorrectPassword(t *testing.T) {
	phc := HashPassword("secret")
	if other := HashPassword("secret"); other == phc {
		t.Errorf("two hashes are the same: no salt")
	}
	for password, want := range map[string]bool{"secret": true, "Secret": false, "": false, "secret ": false} {
		if got, err := PasswordFits(phc, password); got != want || err != nil {
			t.Errorf("%q: %v, %v", password, got, err)
		}
	}
	if fits, err := PasswordFits(HashOfNobody(), ""); fits || err != nil {
		t.Errorf("nobody: %v, %v", fits, err)
	}
}

func TestHash_UnsupportedFormat(t *testing.T) {
	good := HashPassword("x")
	for _, phc := range []string{"", "secret", "$2b$10$abc", strings.Replace(good, "v=19", "v=16", 1),
		strings.Replace(good, "m=19456", "m=99999999", 1), strings.Replace(good, "t=2", "t=0", 1),
		strings.Replace(good, "p=1", "p=x", 1), good[:len(good)-40]} {
		if fits, err := PasswordFits(phc, "x"); fits || err == nil {
			t.Errorf("%q: %v, %v", phc, fits, err)
		}
	}
}
