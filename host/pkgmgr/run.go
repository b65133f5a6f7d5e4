package pkgmgr

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/scrub"
)

// SearchPath is the PATH of the package manager.
const SearchPath = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"

// Run runs a program and returns its output, even if it fails. It is only for programs that change no
// installed package.
func Run(ctx context.Context, program string, args ...string) (string, error) {
	return RunIn(ctx, "", program, args...)
}

// RunToEnd runs a program that changes installed packages. It has no time limit, and sends no signal, because an interrupted
// package manager leaves packages half installed.
func RunToEnd(program string, args ...string) error {
	_, err := Run(context.Background(), program, args...)
	if errors.Is(err, exec.ErrWaitDelay) { // it has succeeded, and a process of a maintainer script keeps its output open
		return nil
	}
	return err
}

// RunIn is run in the directory dir.
func RunIn(ctx context.Context, dir, program string, args ...string) (string, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "LC_ALL=C", "LANGUAGE=", "PATH="+SearchPath) // Python ranks LANGUAGE above LC_ALL
	cmd.Env = append(cmd.Env, OwnCall)
	cmd.Stderr, cmd.WaitDelay = &stderr, 5*time.Second
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	out, err := cmd.Output()
	if ctx.Err() != nil {
		return "", fmt.Errorf("%s did not end in time: %w", program, ctx.Err())
	}
	if err != nil {
		err = fmt.Errorf("%s failed (%w): %s", program, err, QuoteCause(string(out)+"\n"+stderr.String()))
	}
	return string(out), err
}

// cause matches the lines in which apt, dpkg, dnf and rpm say what is wrong.
var cause = lazyregexp.New(`^(E: |dpkg: | \S.* : (Depends|PreDepends|Breaks|Conflicts): | .* subprocess returned |` +
	`  (Cannot initiate|Could not (connect|resolve)|Temporary failure|Connection|429|50\d) |` +
	`.*(No space left on device|Disk quota exceeded|Read-only file system)|` +
	`\t.* (is needed by|conflicts with|is obsoleted by|is already installed|is intended for|does not verify|needs .* on the)|` +
	`Public key for |However, you do not have any GPG|[Ee]rror\b.*\w| Problem|  - |.* is a duplicate with )`)

var (
	// aside matches the lines of dpkg about a problem that it gets past.
	aside = lazyregexp.New(`^dpkg: (warning: |trying script |\.\.\. )`)
	// progress matches the lines that announce a step of dpkg.
	progress = lazyregexp.New(`\.\.\.|^dpkg: `)
)

// QuoteCause returns the first errors in a package manager's output, or else its end, as one line without passwords.
func QuoteCause(output string) string {
	var causes []string
	var lastWords string // of a maintainer script: its line that names a cause, or else its last one
	for line := range strings.Lines(strings.ReplaceAll(scrub.Output(output), "\r", "")) {
		if cause.MatchString(line) && !aside.MatchString(line) && len(causes) < 3 {
			if len(causes) == 0 && strings.HasPrefix(line, "dpkg: error processing") {
				line = lastWords + line
			}
			causes = append(causes, shell.Excerpt(line))
		}
		switch {
		case progress.MatchString(line):
			lastWords = ""
		case shell.NamesCause(line), !shell.NamesCause(lastWords):
			lastWords = line
		}
	}
	if len(causes) == 0 {
		return shell.Excerpt(scrub.Output(output))
	}
	return strings.Join(causes, " ")
}
