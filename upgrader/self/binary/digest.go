package binary

import (
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"io"
	"os"
)

// The code in digest*.go computes a binary's image: its SHA-256, written as sha256:<hex>.

const (
	// ImagePrefix starts every image string.
	ImagePrefix = "sha256:"

	// SelfPath is a path to the running binary that works even after the file is replaced.
	SelfPath = "/proc/self/exe"
)

// RunningImage returns the image of the running binary, even if its file was replaced or removed.
func RunningImage() (string, error) { return ImageOf(SelfPath) }

// ImageOf returns the image of the file at path.
func ImageOf(path string) (string, error) {
	f, err := os.Open(path)
	if err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	defer f.Close()
	return ImageOfFile(f)
}

// ImageOfFile returns the image of an open file, reading from the current offset.
func ImageOfFile(f *os.File) (string, error) {
	h := sha256.New()
	if _, err := io.Copy(h, f); err != nil {
		return "", fmt.Errorf("hash an executable: %w", err)
	}
	return ImagePrefix + hex.EncodeToString(h.Sum(nil)), nil
}
