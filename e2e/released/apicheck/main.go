// Command apicheck runs apidiff between the newest release and the module in the current directory.
// It fails if a promised Go name was removed or changed.
//
//	go run ./e2e/released/apicheck APIDIFF-COMMAND...
package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/released"
)

const module = "github.com/theseusd/theseus"

// limit leaves time to compile the release with an empty build cache on a busy machine.
const limit = 45 * time.Minute

func main() {
	if len(os.Args) < 2 {
		fmt.Fprintln(os.Stderr, "usage: apicheck APIDIFF-COMMAND...")
		os.Exit(2)
	}
	if err := check(os.Args[1:], released.Newest()); err != nil {
		fmt.Fprintln(os.Stderr, "apicheck:", err)
		os.Exit(1)
	}
}

func check(tool apidiff, r released.Release) error {
	ctx, cancel := context.WithTimeout(context.Background(), limit)
	defer cancel()
	tmp, err := os.MkdirTemp("", "apicheck-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	current := filepath.Join(tmp, "current.api")
	if _, err := tool.run(ctx, ".", "-m", "-w", current, module); err != nil {
		return err
	}
	report, err := tool.compare(ctx, r, filepath.Join(tmp, r.Name()), current)
	if err != nil {
		return err
	}
	if found := breaks(report); len(found) > 0 {
		return fmt.Errorf("programs written for release %s would break (docs/explanation/guarantees.md):\n%s",
			r.Name(), strings.Join(found, "\n"))
	}
	return nil
}

// apidiff is the command line that starts golang.org/x/exp/cmd/apidiff.
type apidiff []string

// compare returns the incompatible changes from r, which it unpacks into dir, to the export data in current.
func (a apidiff) compare(ctx context.Context, r released.Release, dir, current string) (string, error) {
	if err := os.Mkdir(dir, 0o755); err != nil {
		return "", err
	}
	if err := r.Extract(ctx, ".", dir); err != nil {
		return "", err
	}
	// cmd and e2e are not public API, so skip compiling them.
	if err := errors.Join(os.RemoveAll(filepath.Join(dir, "cmd")), os.RemoveAll(filepath.Join(dir, "e2e"))); err != nil {
		return "", err
	}
	old := dir + ".api"
	if _, err := a.run(ctx, dir, "-m", "-w", old, module); err != nil {
		return "", err
	}
	return a.run(ctx, ".", "-m", "-incompatible", old, current)
}

func (a apidiff) run(ctx context.Context, dir string, args ...string) (string, error) {
	var stderr bytes.Buffer
	c := exec.CommandContext(ctx, a[0], a[1:]...)
	c.Args, c.Dir, c.Stderr = append(c.Args, args...), dir, &stderr
	out, err := c.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s", c, err, &stderr)
	}
	return string(out), nil
}
