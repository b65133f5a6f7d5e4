package pki

import (
	"strings"
	"testing"
)

func TestToken_RoundTrip(t *testing.T) {
	fingerprint := strings.Repeat("ab", 32)
	token, hash := NewJoinToken(fingerprint)
	got, secret, err := SplitJoinToken(token)
	if err != nil || got != fingerprint || HashSecret(secret) != hash {
		t.Errorf("SplitToken(%s) = %s, %s, %v", token, got, secret, err)
	}
	if strings.Contains(token, hash) {
		t.Error("the token contains the stored hash")
	}
}

func TestInvitationCheck_Invalid(t *testing.T) {
	good, _ := NewJoinToken(strings.Repeat("ab", 32))
	for _, c := range []struct{ url, token, wantErr string }{
		{"https://first:8092", good, ""},
		{"http://first:8092", good, "is not the address of a member's API"},
		{"first:8092", good, "is not the address of a member's API"},
		{"https://first:8092", "", "there is no join token: get one with"},
		{"https://first:8092", "hello", "this is not a join token"},
		{"https://first:8092", good[1:], "this is not a join token"},
		{"https://first:8092", good[:65], "this is not a join token"},
	} {
		err := Invitation{URL: c.url, Token: c.token}.Check()
		if (err != nil) != (c.wantErr != "") || err != nil && !strings.Contains(err.Error(), c.wantErr) {
			t.Errorf("%s with %s: %v", c.url, c.token, err)
		}
	}
}
