package setup

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

const (
	// The join address and token apply to a single start of the unit, so that a failed join can be retried
	// with different values.
	joinDropIn = unitDir + unit + ".d/setup-join.conf"
	joinSecret = "/etc/theseus/setup-join.env"

	startLimit = 10 * time.Minute // a joiner first receives the cluster's data
)

var errRemoved = errors.New("this host was removed from its cluster, and still has the old member's data")

// Join names a cluster to join. The zero value creates a cluster.
type Join struct {
	URL, Token string
	Role       string // Voter or Observer; if empty, the leader chooses
}

// Running reports whether the unit runs.
func Running(ctx context.Context) bool {
	_, err := run(ctx, "systemctl", "is-active", unit)
	return err == nil
}

// Start starts the member unless it is already running, waits until it is ready, and enables the unit. If
// Start started the member and it does not become ready, Start stops it again.
// It calls tell with each new reason why a join waits.
func Start(ctx context.Context, c *Config, join Join, tell func(string)) (err error) {
	cleanup := context.WithoutCancel(ctx)
	if !Running(ctx) {
		defer func() {
			if err != nil {
				_, stopErr := run(cleanup, "systemctl", "stop", unit)
				err = errors.Join(err, stopErr)
			}
			err = errors.Join(err, setJoin(cleanup, c, Join{}))
		}()
		if err := setJoin(ctx, c, join); err != nil {
			return err
		}
		run(ctx, "systemctl", "reset-failed", unit) // resets the count of restarts; fails if the unit never ran
		if _, err := run(ctx, "systemctl", "start", "--no-block", unit); err != nil {
			return err
		}
	}
	if err := awaitReady(ctx, c, tell); ctx.Err() != nil {
		return ctx.Err()
	} else if errors.Is(err, errRemoved) {
		return model.Problemf(model.Conflict, "%v: run `systemctl stop theseusd`, move the contents of %s elsewhere, and run setup with --join", err, c.dataDir)
	} else if err != nil {
		if log, failed := run(cleanup, "journalctl", "--identifier", "theseusd", "--grep", "^theseusd: ", "--since", "-1min", "--lines", "1", "--output", "cat", "--quiet"); failed == nil && log != "" {
			err = fmt.Errorf("%w (%s)", err, log)
		}
		return model.Problemf(model.Refused, "the member did not become ready: %v. See `journalctl -u theseusd`, fix the cause, and run setup again", err)
	}
	_, err = run(ctx, "systemctl", "enable", unit)
	return err
}

// setJoin sets or clears the join address and token for the unit's next start.
func setJoin(ctx context.Context, c *Config, join Join) error {
	var err error
	switch {
	case join.URL != "":
		err = errors.Join(tree.MakeDirs(filepath.Dir(joinDropIn)),
			durable.WriteBytes(joinSecret, 0o600, join.environment(c)),
			durable.WriteBytes(joinDropIn, 0o644, []byte("[Service]\nEnvironmentFile=-"+joinSecret+"\n")))
	case disk.Exists(joinDropIn) || disk.Exists(joinSecret):
		err = errors.Join(os.RemoveAll(joinDropIn), os.RemoveAll(joinSecret))
	default:
		return nil
	}
	if err == nil {
		_, err = run(ctx, "systemctl", "daemon-reload")
	}
	return err
}

// awaitReady waits for /readyz, and gives up as soon as the daemon has exited or reports its removal.
func awaitReady(ctx context.Context, c *Config, tell func(string)) error {
	ctx, stop := context.WithCancel(ctx)
	var watch sync.WaitGroup
	watch.Go(func() { watchJoin(ctx, tell) })
	defer watch.Wait()
	defer stop()
	restarts := func() (string, error) {
		return run(ctx, "systemctl", "show", unit, "--property", "NRestarts", "--value")
	}
	before, err := restarts()
	for end := time.Now().Add(startLimit); err == nil; {
		why := ready(ctx, c)
		if why == nil || errors.Is(why, errRemoved) {
			return why
		}
		var now string
		if now, err = restarts(); err == nil && now != before {
			return errors.New("theseusd has exited")
		}
		if time.Now().After(end) {
			return fmt.Errorf("after %s: %w", startLimit, why)
		}
		time.Sleep(200 * time.Millisecond)
	}
	return err
}

func ready(ctx context.Context, c *Config) error {
	ca, err := os.ReadFile(c.Data("tls/ca.pem"))
	if err != nil {
		return err
	}
	pool, err := x509.SystemCertPool() // an operator's api-cert may be signed by a system CA
	if err != nil {
		return err
	}
	pool.AppendCertsFromPEM(ca)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.Endpoint()+"/readyz", nil)
	if err != nil {
		return err
	}
	client := http.Client{Timeout: 15 * time.Second, Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true}}
	answer, err := client.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	var refusal model.Error
	switch {
	case answer.StatusCode == http.StatusOK:
		return nil
	case json.NewDecoder(answer.Body).Decode(&refusal) != nil:
		return fmt.Errorf("%s answers %s", request.URL, answer.Status)
	case slices.Contains(refusal.Messages, model.MemberRemoved):
		return errRemoved
	}
	return fmt.Errorf("%s answers %s: %s", request.URL, answer.Status, strings.Join(refusal.Messages, "; "))
}
