// Package hosttoken derives a token from a member's data directory. It lets a local user read the member's
// status, label its host and, on a voter, set the password of admin without a login.
// A user who can read that directory has the records and its key anyway.
package hosttoken

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// Prefix starts every host token. Tokens issued by the cluster never have it.
const Prefix = "host."

// Of returns the token for the member in dataDir. The token does not reveal the member's key.
func Of(dataDir string) (string, error) {
	key, err := textfile.ReadVerbatim(filepath.Join(dataDir, "tls", "member.key"), textfile.Limit)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("theseus host token"))
	return Prefix + hex.EncodeToString(mac.Sum(nil)), nil
}
