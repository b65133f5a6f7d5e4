package main

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cmd/theseusd/config"
)

// reloader reloads the settings that can change at run time.
type reloader struct {
	hangups <-chan os.Signal
	manager *serviceManager
	keys    *pki.Keys
	cert    *apiCertificate
	level   *slog.LevelVar // the current log level
	log     *slog.Logger
}

// run reloads on every SIGHUP until ctx is done.
func (r *reloader) run(ctx context.Context) error {
	for {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-r.hangups:
			if err := r.reload(); err != nil {
				r.log.Error("reload failed; settings that could not be read are unchanged", "error", err)
			}
		}
	}
}

// reload reads the log level from the configuration, and the certificates.
func (r *reloader) reload() error {
	r.manager.Reloading()
	defer r.manager.Say("READY=1")
	err := errors.Join(r.keys.Reload(), r.cert.Load(time.Now()))
	c, confErr := config.Read(os.Args[1:])
	if confErr == nil {
		confErr = c.SetLevel(r.level)
	}
	if confErr != nil {
		confErr = fmt.Errorf("read the log level: %w", confErr)
	}
	if err := errors.Join(err, confErr); err != nil {
		return err
	}
	r.log.Info("reloaded the certificates and the log level", "level", r.level.Level())
	return nil
}
