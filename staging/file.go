package staging

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"syscall"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// VerifyFile opens and verifies the package at path.
func VerifyFile(ctx context.Context, path string, l archivefile.Limits, t Trust) (Facts, error) {
	f, size, err := openFile(path)
	if err != nil {
		return Facts{}, err
	}
	defer f.Close()
	p, err := OpenContext(ctx, f, size, l)
	if err != nil {
		return Facts{}, err
	}
	return p.Verify(ctx, t)
}

func openFile(path string) (*os.File, int64, error) {
	f, size, err := openRegular(path)
	if err != nil {
		return nil, 0, fmt.Errorf("read the package: %w", err)
	}
	return f, size, nil
}

// openRegular opens a regular file. It refuses other kinds, because a pipe could block.
func openRegular(path string) (*os.File, int64, error) {
	f, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		return nil, 0, err
	}
	info, err := f.Stat()
	if err == nil && !info.Mode().IsRegular() {
		err = model.Problemf(model.Refused, "%s: not a regular file", path)
	}
	if err != nil {
		return nil, 0, errors.Join(err, f.Close())
	}
	return f, info.Size(), nil
}

// writeBytes returns a function that writes text.
func writeBytes(text []byte) func(io.Writer) error {
	return func(w io.Writer) error {
		_, err := w.Write(text)
		return err
	}
}
