// Package hosttoken derives the token with which a user who can read a member's data directory may
// read its status without a login. Such a user can read the records there anyway.
package hosttoken

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/hex"
	"path/filepath"

	"github.com/theseusd/theseus/internal/textfile"
)

// Prefix begins each such token, and none that the cluster issues.
const Prefix = "host."

// Of returns the token of the member with a data directory. It does not reveal the member's key.
func Of(dataDir string) (string, error) {
	key, err := textfile.ReadVerbatim(filepath.Join(dataDir, "tls", "member.key"), textfile.Limit)
	if err != nil {
		return "", err
	}
	mac := hmac.New(sha256.New, key)
	mac.Write([]byte("theseus host token"))
	return Prefix + hex.EncodeToString(mac.Sum(nil)), nil
}
