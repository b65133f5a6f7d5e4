package released

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
)

// Extract writes the source of the release into dir, from the git repository at root.
func (r Release) Extract(ctx context.Context, root, dir string) error {
	var stderr bytes.Buffer
	git := exec.CommandContext(ctx, "git", "-C", root, "archive", r.Commit)
	git.Stderr = &stderr
	archive, err := git.Output()
	if err != nil {
		return fmt.Errorf("release %s is not in the git history: use a full clone, or run `git fetch --unshallow`: %w: %s",
			r.Name(), err, bytes.TrimSpace(stderr.Bytes()))
	}
	tar := exec.CommandContext(ctx, "tar", "-x", "-C", dir)
	tar.Stdin = bytes.NewReader(archive)
	if out, err := tar.CombinedOutput(); err != nil {
		return fmt.Errorf("unpack release %s: %w: %s", r.Name(), err, out)
	}
	return nil
}
