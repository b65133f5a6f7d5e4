package datadir

import (
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/strictjson"
)

const identityFile = "member.json"

// Identity identifies a data directory: its member, and the incarnation of its data. A restore creates a new
// incarnation.
type Identity struct {
	ID          string `json:"id"`
	Incarnation string `json:"incarnation"`
}

// LoadIdentity reads a data directory's identity, and creates one at the first start.
func LoadIdentity(dataDir string) (Identity, error) {
	path := filepath.Join(dataDir, identityFile)
	raw, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return newIdentity(path)
	}
	if err != nil {
		return Identity{}, fmt.Errorf("read the member's identity: %w", err)
	}
	var id Identity
	if err := strictjson.Decode(raw, &id); err != nil {
		return Identity{}, fmt.Errorf("read the member's identity %s: %w", path, err)
	}
	if id.ID == "" || id.Incarnation == "" {
		return Identity{}, fmt.Errorf("read the member's identity %s: id or incarnation is missing", path)
	}
	return id, nil
}

func newIdentity(path string) (Identity, error) {
	id := Identity{ID: NewUUID(), Incarnation: NewUUID()}
	raw, err := json.Marshal(id)
	if err != nil {
		return Identity{}, err
	}
	return id, durable.WriteBytes(path, 0o644, append(raw, '\n'))
}

// NewUUID returns a random UUID (RFC 9562, version 4).
func NewUUID() string {
	var b [16]byte
	rand.Read(b[:]) // crypto/rand.Read never fails
	b[6] = b[6]&0x0f | 0x40
	b[8] = b[8]&0x3f | 0x80
	return fmt.Sprintf("%x-%x-%x-%x-%x", b[:4], b[4:6], b[6:8], b[8:10], b[10:])
}
