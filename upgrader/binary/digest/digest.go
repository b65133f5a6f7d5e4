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
	// Prefix starts every image string.
	Prefix = "sha256:"

	// Self is a path to the running binary that works even after the file is replaced.
	Self = "/proc/self/exe"
)

// Running returns the image of the running binary, even if its file was replaced or removed.
func Running() (string, error) { return Of(Self) }

// Of returns the image of the file at path.
func Of(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	defer f.Close()
	return OfFile(f)
}

// OfFile returns the image of an open file, reading from the current offset.
func OfFile(f *os.File) (string, error) {
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	return Prefix + hex.EncodeToString(h.Sum(nil)), nil
}
