package archivefile

import (
	"encoding/hex"
)

// Digest is the SHA-256 of a file's bytes.
type Digest [32]byte

// String returns the digest as sha256:<hex>.
func (d Digest) String() string { return "sha256:" + hex.EncodeToString(d[:]) }
