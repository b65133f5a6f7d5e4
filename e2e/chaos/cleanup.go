package main

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"time"
)

// cleanUp stops the cluster and deletes the run's files, except the logs of a failed run.
func (t *trial) cleanUp(r *result, keep string) (err error) {
	ctx, cancel := context.WithTimeout(context.Background(), 30*time.Second)
	defer cancel()
	if t.c != nil {
		t.resumeAll()
		err = t.c.Close(ctx)
		if s := t.service; s != nil && s.kv != nil {
			if s.load != nil {
				s.load.Stop()
			}
			err = errors.Join(err, s.kv.Close(ctx))
		}
		if len(r.violations) > 0 || t.allLogs {
			r.logs = keep
			err = errors.Join(err, t.keepLogs(keep))
		}
		for _, m := range t.c.Members {
			unmount(m)
		}
	}
	t.net.drop()
	return errors.Join(err, os.RemoveAll(t.dir))
}

func (t *trial) keepLogs(dir string) error {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	var errs []error
	for _, m := range t.c.Members {
		raw, err := os.ReadFile(m.Log())
		errs = append(errs, err, os.WriteFile(filepath.Join(dir, m.Name+".log"), raw, 0o644))
		if t.service != nil {
			raw, err := os.ReadFile(filepath.Join(m.Dir, "kv.log"))
			errs = append(errs, err, os.WriteFile(filepath.Join(dir, m.Name+"-kv.log"), raw, 0o644))
		}
	}
	return errors.Join(append(errs, os.WriteFile(filepath.Join(dir, "run.txt"), []byte(t.runLog()), 0o644))...)
}
