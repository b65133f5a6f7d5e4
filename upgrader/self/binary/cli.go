package binary

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
)

// CLI manages the command-line binary installed with the daemon. The daemon does not depend on it, so it is
// updated after the swap. Its sidecar files are named like the daemon's. It is not safe for concurrent use.
type CLI struct {
	at      Sidecars
	digests ImageCache
	lastErr error     // result of the last update
	retryAt time.Time // when to retry after an error
}

// NewCLI returns the CLI at an absolute path. The file need not exist.
func NewCLI(path string) *CLI { return &CLI{at: Sidecars{Executable: path}} }

// cliRetry is the delay before a failed replacement is retried.
const cliRetry = 10 * time.Second

// Due reports whether the CLI should be checked now. It is false during the retry delay.
func (c *CLI) Due() bool { return c.lastErr == nil || time.Now().After(c.retryAt) }

// Settle records the result of an update for Issues, and reports whether it is a new error.
func (c *CLI) Settle(err error) (isNew bool) {
	isNew = err != nil && (c.lastErr == nil || c.lastErr.Error() != err.Error())
	c.lastErr, c.retryAt = err, time.Now().Add(cliRetry)
	return isNew
}

// replacement is the record written beside the CLI before it is replaced.
type replacement struct {
	V       int    `json:"v"`
	Upgrade string `json:"upgrade"`
	From    string `json:"from"` // sha256:<hex>; empty if there was no file
	To      string `json:"to"`
}

// image returns the image of the installed CLI, or "" if there is none.
func (c *CLI) image() (string, error) {
	at, err := c.digests.Of(c.at.Executable)
	if errors.Is(err, os.ErrNotExist) {
		return "", nil
	}
	return at, err
}

// Replace installs the CLI with this image (sha256:<hex>), read from open. The new file gets the old one's
// owner, mode and capabilities, and the old one is kept as ".<base>.previous". If the image is installed
// already, open is not called. Replace may be retried after an error.
func (c *CLI) Replace(ctx context.Context, image, upgrade string, open func() (io.ReadCloser, error)) error {
	from, err := c.image()
	if err == nil && from != image {
		err = c.replace(ctx, replacement{SidecarVersion, upgrade, from, image}, open)
	}
	if err != nil {
		return fmt.Errorf("make the CLI %s match this release: %w", c.at.Executable, err)
	}
	return nil
}

func (c *CLI) replace(ctx context.Context, r replacement, read func() (io.ReadCloser, error)) error {
	if err := c.checkRegularFile(); err != nil {
		return err
	}
	if err := c.at.Sweep("part-*", nil); err != nil { // left by a killed process
		return err
	}
	next, err := c.writeNext(ctx, r, read)
	if err != nil {
		return err
	}
	defer os.Remove(next)
	before, open, err := c.replaced()
	if err != nil {
		return err
	}
	if open && before.To == r.From { // keep the original CLI across repeated replacements
		r.From = before.From
	} else if err := c.keepPrevious(r); err != nil {
		return err
	}
	if err := c.at.Write("replaced", r); err != nil {
		return err
	}
	return durable.Rename(next, c.at.Executable)
}

// writeNext writes the new CLI to a temporary file beside the installed one.
func (c *CLI) writeNext(ctx context.Context, r replacement, open func() (io.ReadCloser, error)) (path string, err error) {
	want := PlainAttributes(0o755)
	if r.From != "" {
		if want, err = AttributesOf(c.at.Executable); err != nil {
			return "", err
		}
	}
	in, err := open()
	if err != nil {
		return "", err
	}
	defer in.Close()
	part, err := writePart(ctx, c.at, in, r.To)
	if err != nil {
		return "", err
	}
	if err := want.Apply(ctx, part); err != nil {
		return "", errors.Join(err, os.Remove(part))
	}
	return part, SyncFile(part)
}

// keepPrevious saves the installed CLI as ".<base>.previous".
func (c *CLI) keepPrevious(r replacement) error {
	if r.From == "" {
		return c.at.Drop("previous")
	}
	tmp := c.at.Path("part-previous")
	if err := os.Link(c.at.Executable, tmp); err != nil {
		want, err := AttributesOf(c.at.Executable)
		if err == nil {
			err = CopyFile(c.at.Executable, tmp, want)
		}
		if err != nil {
			return err
		}
	}
	defer os.Remove(tmp) // rename leaves it if both names link to the same file
	return durable.Rename(tmp, c.at.Previous())
}

// PutBack restores the CLI that this upgrade replaced. If upgrade is "", it undoes any recorded replacement.
// It leaves the CLI alone if something else has replaced it since. It is idempotent.
func (c *CLI) PutBack(upgrade string) error {
	r, open, err := c.replaced()
	if err != nil || !open || upgrade != "" && r.Upgrade != upgrade {
		return err
	}
	at, err := c.image()
	if err == nil && at == r.To {
		err = c.restore(r)
	}
	if err == nil {
		err = c.Forget()
	}
	if err != nil {
		return fmt.Errorf("restore the previous CLI at %s: %w", c.at.Executable, err)
	}
	return nil
}

func (c *CLI) replaced() (r replacement, found bool, err error) {
	found, err = c.at.Read("replaced", &r)
	return r, found, err
}

func (c *CLI) restore(r replacement) error {
	if r.From == "" {
		return durable.Remove(c.at.Executable)
	}
	kept, err := ImageOf(c.at.Previous())
	if err == nil && kept != r.From {
		err = fmt.Errorf("%s has digest %s, expected %s", c.at.Previous(), kept, r.From)
	}
	if err != nil {
		return err
	}
	return durable.Rename(c.at.Previous(), c.at.Executable)
}

// Complete makes the replacement permanent, but leaves the previous CLI for manual use. It is idempotent.
func (c *CLI) Complete() error { return c.at.Drop("replaced") }

// Forget makes the replacement permanent and removes the previous CLI. It is idempotent.
func (c *CLI) Forget() error {
	return errors.Join(c.at.Drop("previous"), c.at.Drop("replaced"))
}
