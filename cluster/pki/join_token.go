package pki

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"net/url"
	"strings"
)

// Invitation holds the URL and token for joining a cluster.
type Invitation struct {
	URL   string // API of any member
	Token string // from NewJoinToken
}

// Check returns an error if the URL or the token is malformed.
func (j Invitation) Check() error {
	to, err := url.Parse(j.URL)
	if err != nil {
		return fmt.Errorf("join: %w", err)
	}
	if to.Scheme != "https" || to.Host == "" {
		return fmt.Errorf("join: %q is not the address of a member's API, such as https://first-member:8092", j.URL)
	}
	_, _, err = SplitJoinToken(j.Token)
	return err
}

// NewJoinToken creates a token for the cluster whose CA has the given fingerprint. The cluster stores only the
// hash of its secret.
func NewJoinToken(fingerprint string) (token, hash string) {
	secret := rand.Text()
	return fingerprint + "." + secret, HashSecret(secret)
}

// SplitJoinToken splits a join token into the CA's fingerprint and the secret.
func SplitJoinToken(token string) (fingerprint, secret string, err error) {
	if token == "" {
		return "", "", errors.New("there is no join token: get one with `theseus system ha join-token`, and give it with --join-token or --join-token-file")
	}
	fingerprint, secret, ok := strings.Cut(token, ".")
	if raw, bad := hex.DecodeString(fingerprint); !ok || bad != nil || len(raw) != sha256.Size || secret == "" {
		return "", "", errors.New("this is not a join token: get one with `theseus system ha join-token`")
	}
	return fingerprint, secret, nil
}

// HashSecret returns the hash under which the cluster stores a token's secret.
func HashSecret(secret string) string {
	sum := sha256.Sum256([]byte(secret))
	return hex.EncodeToString(sum[:])
}
