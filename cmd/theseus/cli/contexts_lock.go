package cli

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"

	"github.com/theseusd/theseus/internal/os/durable"
)

// lockWait is how long to wait for another writer.
const lockWait = 30 * time.Second

// lock takes the write lock for path. It locks a separate file, because each change replaces the file at
// path.
func lock(path string) (release func() error, err error) {
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(path+".lock", os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, err
	}
	if err := durable.Lock(context.Background(), f, lockWait); err != nil {
		return nil, errors.Join(err, f.Close())
	}
	return f.Close, nil
}
