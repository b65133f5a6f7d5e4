package patch

import (
	"context"
	"errors"
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// This file tells a Prometheus that makes all its alerts from a server that gets them from others.

// isPrometheus is false for the other servers with its API, such as Thanos, Mimir and VictoriaMetrics.
func isPrometheus(ctx context.Context, s model.AlertServer) (bool, error) {
	info, err := get[struct{ LastConfigTime string }](ctx, s, "its build", "status/runtimeinfo", nil)
	return info.LastConfigTime != "", exceptNoList(err)
}

// fetchesSeries matches the settings with which Prometheus reads the series of another one.
var fetchesSeries = lazyregexp.New(`(?m)^remote_read:|metrics_path: \S*/federate\b`)

// standsAlone reports whether a server is a Prometheus that shows no way to get alerts from another server.
func standsAlone(ctx context.Context, s model.AlertServer) (bool, error) {
	if itself, err := isPrometheus(ctx, s); !itself {
		return false, err
	}
	flags, err := get[map[string]string](ctx, s, "its flags", "status/flags", nil)
	if err := exceptNoList(err); err != nil {
		return false, err
	}
	asFeature := strings.Contains(flags["enable-feature"], "remote-write-receiver") // the flag of older releases
	if asFeature || flags["web.enable-remote-write-receiver"] == "true" {
		return false, nil
	}
	config, err := get[struct{ YAML string }](ctx, s, "its configuration", "status/config", nil)
	if err := exceptNoList(err); err != nil {
		return false, err
	}
	return !fetchesSeries.MatchString(config.YAML), nil
}

// exceptNoList drops the error for a route that a server does not have.
func exceptNoList(err error) error {
	if errors.Is(err, errNoList) {
		return nil
	}
	return err
}
