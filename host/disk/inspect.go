package disk

import (
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"time"

	"golang.org/x/sys/unix"
)

// HashFile returns the SHA-256 digest and the size of a file.
func HashFile(path string) (sum []byte, size int64, err error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, 0, err
	}
	defer f.Close()
	hash := sha256.New()
	size, err = io.Copy(hash, f)
	return hash.Sum(nil), size, err
}

// ChangedAfter reports whether a file was put in place after t. Package managers keep the modification time of the build.
func ChangedAfter(path string, t time.Time) bool {
	var stat unix.Stat_t
	return unix.Stat(path, &stat) == nil && time.Unix(stat.Ctim.Unix()).After(t)
}

// ReadText returns the content of an optional file.
func ReadText(path string) string {
	text, _ := os.ReadFile(path)
	return string(text)
}

// LastSetting returns the value in the last line of a file that begins with key, without quotes.
func LastSetting(path, key string) (value string) {
	for line := range strings.Lines(ReadText(path)) {
		if rest, ok := strings.CutPrefix(strings.TrimSpace(line), key); ok {
			value = strings.Trim(rest, "\"' \t")
		}
	}
	return value
}

// FilesKey changes with the files that match the patterns.
func FilesKey(patterns ...string) (key string) {
	for _, pattern := range patterns {
		paths, _ := filepath.Glob(pattern)
		for _, path := range paths {
			if info, err := os.Stat(path); err == nil {
				key += fmt.Sprintln(path, info.ModTime().UnixNano(), info.Size())
			}
		}
	}
	return key
}

// OldestFile returns the earliest modification time of the files that match a pattern, unless that is in the future.
func OldestFile(pattern string) (at time.Time) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		if info, err := os.Lstat(file); err == nil && info.ModTime().Before(time.Now()) && (at.IsZero() || info.ModTime().Before(at)) {
			at = info.ModTime()
		}
	}
	return at
}

// LargestFile returns the size of the largest file that matches a pattern.
func LargestFile(pattern string) (size int64) {
	files, _ := filepath.Glob(pattern)
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			size = max(size, info.Size())
		}
	}
	return size
}
