package binary

import (
	"errors"
	"fmt"
	"os"
)

// Issues returns warnings for the operator: the binary was replaced or deleted while running, or the CLI
// could not be updated. It hashes a file only after a change, so the daemon's loop may call it on every pass,
// from one goroutine.
func (o *Own) Issues() []string {
	var issues []string
	if issue := o.binaryIssue(); issue != "" {
		issues = append(issues, issue)
	}
	if o.CLI != nil && o.CLI.lastErr != nil {
		issues = append(issues, o.CLI.lastErr.Error())
	}
	return issues
}

func (o *Own) binaryIssue() string {
	if o.runsInstalledFile() {
		return ""
	}
	at, err := o.digests.Of(o.Path)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return fmt.Sprintf("its executable %s was deleted while it runs: restore it, or this member cannot start again", o.Path)
	case err != nil:
		return fmt.Sprintf("its executable cannot be read: %v", err)
	case at != o.Image:
		return fmt.Sprintf("its executable %s was replaced while it runs: %s is installed and starts at the next restart, but %s is running",
			o.Path, at, o.Image)
	}
	return ""
}

// runsInstalledFile reports whether the installed file is the running one. The kernel forbids writes to a
// running binary, so it need not be hashed.
func (o *Own) runsInstalledFile() bool {
	runs, err := os.Stat(SelfPath)
	if err != nil {
		return false
	}
	at, err := os.Lstat(o.Path)
	return err == nil && os.SameFile(runs, at)
}
