// Package digest computes a binary's image: its SHA-256, written as sha256:<hex>.
package digest

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
)

const (
	// Prefix is what every image begins with.
	Prefix = "sha256:"

	// Self leads to the image that this process runs, replaced or not.
	Self = "/proc/self/exe"
)

// Running is the image of the executable that this process runs, even if its file was
// replaced or removed since.
func Running() (string, error) { return Of(Self) }

// Of is the image of the file at path.
func Of(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	defer f.Close()
	return OfFile(f)
}

// OfFile is the image of an open file, read from where it stands.
func OfFile(f *os.File) (string, error) {
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	return Prefix + hex.EncodeToString(h.Sum(nil)), nil
}
