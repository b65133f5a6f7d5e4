package cli

import (
	"errors"
	"strings"

	"github.com/theseusd/theseus/internal/text/textfile"
)

// FirstLine returns the first line of a file that holds a secret. The name - stands for stdin.
func (a *App) FirstLine(file string) (string, error) {
	if strings.Contains(file, "://") {
		return "", errors.New("that is a URL, and not a file: write it into a file, or pipe it in with -")
	}
	read := func() ([]byte, error) { return textfile.ReadFile(file, textfile.Limit) }
	if file == "-" {
		read = func() ([]byte, error) { return textfile.Read(a.Stdin, textfile.Limit) }
	}
	raw, err := read()
	line, _, _ := strings.Cut(string(raw), "\n")
	if line = strings.TrimSpace(line); err == nil && line == "" {
		err = errors.New("the first line is empty")
	}
	return line, err
}
