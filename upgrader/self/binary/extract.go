package binary

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Extract writes the binary with this image (sha256:<hex>) beside the installed one, with the same owner,
// mode and capabilities, syncs it and returns its path. If a correct file is there already, r is not read. If
// the bytes do not match image, no file is left behind. It is idempotent.
func (o *Own) Extract(ctx context.Context, r io.Reader, image string) (string, error) {
	o.files.Lock()
	defer o.files.Unlock()
	want, err := AttributesOf(o.Path)
	if err != nil {
		return "", err
	}
	next := o.Next(image)
	if o.isExtracted(next, image, want) {
		return next, nil
	}
	part, err := writePart(ctx, o.sidecars(), r, image)
	if err != nil {
		return "", fmt.Errorf("extract the next executable: %w", err)
	}
	defer os.Remove(part)
	if err := want.Apply(ctx, part); err != nil {
		return "", err
	}
	if err := SyncFile(part); err != nil {
		return "", err
	}
	if err := os.Rename(part, next); err != nil {
		return "", fmt.Errorf("extract the next executable: %w", err)
	}
	return next, durable.SyncDir(o.sidecars().Dir())
}

func (o *Own) isExtracted(path, image string, want Attributes) bool {
	has, err := AttributesOf(path)
	if err != nil || has != want {
		return false
	}
	got, err := o.digests.Of(path)
	return err == nil && got == image
}

// writePart copies r to a new temporary sidecar file and verifies its image.
func writePart(ctx context.Context, files Sidecars, r io.Reader, image string) (path string, err error) {
	f, err := files.Part()
	if err != nil {
		return "", err
	}
	defer func() {
		if err = errors.Join(err, f.Close()); err != nil {
			os.Remove(f.Name())
		}
	}()
	h := sha256.New()
	if _, err := io.Copy(io.MultiWriter(f, h), cancellable{ctx, r}); err != nil {
		return "", err
	}
	if got := ImagePrefix + hex.EncodeToString(h.Sum(nil)); got != image {
		return "", fmt.Errorf("its digest is %s, expected %s", got, image)
	}
	return f.Name(), f.Sync()
}

// cancellable stops a long copy between two reads.
type cancellable struct {
	ctx context.Context
	r   io.Reader
}

func (c cancellable) Read(p []byte) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.r.Read(p)
}
