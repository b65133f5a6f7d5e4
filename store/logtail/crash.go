package logtail

import (
	"os"
	"path/filepath"
	"strings"
)

// LastPanic returns the first line of the crash with which the log in dir ends. It is "" if the log ends otherwise, or
// cannot be read.
func LastPanic(dir string) (first string) {
	text, err := os.ReadFile(filepath.Join(dir, fileName))
	if err != nil {
		return ""
	}
	for line := range strings.Lines(string(text)) {
		begins := strings.HasPrefix(line, "panic: ") || strings.HasPrefix(line, "fatal error: ")
		if begins {
			first = strings.TrimSpace(line)
		} else if strings.HasPrefix(line, `{"`) { // a later process has logged
			first = ""
		}
	}
	return first
}
