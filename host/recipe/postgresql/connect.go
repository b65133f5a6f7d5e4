package postgresql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
)

// listener returns the socket directory or address, and the port, from a running server's postmaster.pid.
func listener(pidFile string) (host, port string) {
	lines := strings.Split(pidFile, "\n")
	if len(lines) < 6 {
		return "", ""
	}
	return cmp.Or(lines[4], driver.Dialable(lines[5])), lines[3]
}

var errDown = errors.New("the server is not running")

// connect logs in at this host's server. pgx reads the other PG* keys of the env file.
func connect(ctx context.Context, in *driver.Instance) (session, error) {
	var host, port driver.Found
	for _, dir := range []string{in.Running.Dir, layoutOf(in.Launch).configDir} {
		file := filepath.Join(dir, "postmaster.pid")
		if text, err := os.ReadFile(file); err == nil && dir != "" && in.Getenv("PGSERVICE") == "" {
			host.Origin, port.Origin = file, file
			host.Value, port.Value = listener(string(text))
			break
		}
	}
	settings := map[string]string{"host": in.Setting("PGHOST", host), "port": in.Setting("PGPORT", port), "dbname": "postgres"}
	if in.Unit != "" && settings["host"]+settings["port"]+in.Getenv("PGSERVICE") == "" { // the default port may be another server's
		return session{}, fmt.Errorf("%w: %s has no process with a readable postmaster.pid: start it, or set PGHOST and PGPORT in %s", errDown, in.Unit, in.EnvFile())
	}
	in.Setting("PGUSER")
	in.Secret("PGPASSWORD")
	conninfo := "application_name=theseus"
	for key, value := range settings {
		if value != "" {
			conninfo = withParameter(conninfo, key, value)
		}
	}
	config, err := pgconn.ParseConfig(conninfo)
	if err != nil {
		return session{}, fmt.Errorf("%w: correct the PG* keys in %s", err, in.EnvFile())
	}
	s, err := open(ctx, in, config)
	var refusal *pgconn.PgError
	switch {
	case err == nil:
		return s, nil
	case errors.As(err, &refusal) && refusal.Code == cannotConnectNow:
		err = driver.Syncing(err)
	case pgclient.IsFull(err):
		return s, fmt.Errorf("ask PostgreSQL: %w", err)
	case errors.As(err, &refusal) && !strings.HasPrefix(refusal.Code, "57"): // starting or stopping
		return s, in.Using(fmt.Errorf("%w: allow a superuser's login in pg_hba.conf, or set PGUSER and PGPASSWORD in %s", err, in.EnvFile()), "PGHOST", "PGPORT", "PGUSER", "PGPASSWORD")
	}
	return s, in.Using(fmt.Errorf("%w: %w", errDown, err), "PGHOST", "PGPORT")
}

// cannotConnectNow is the SQLSTATE of a server that starts, stops, or replays WAL and is not consistent yet.
const cannotConnectNow = "57P03"

func isURI(conninfo string) bool {
	return strings.HasPrefix(conninfo, "postgres://") || strings.HasPrefix(conninfo, "postgresql://")
}

// withParameter adds a parameter to a connection string, in place of an earlier one.
func withParameter(conninfo, key, value string) string {
	if isURI(conninfo) {
		return withParameters(conninfo, key+"="+strings.ReplaceAll(url.QueryEscape(value), "+", "%20"))
	}
	return withParameters(conninfo, key+"='"+strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(value)+"'")
}

// withParameters is like withParameter for a list such as "user=a dbname=b".
func withParameters(conninfo, list string) string {
	switch {
	case !isURI(conninfo):
		return conninfo + " " + list
	case strings.Contains(conninfo, "?"):
		return conninfo + "&" + strings.Join(strings.Fields(list), "&")
	}
	return conninfo + "?" + strings.Join(strings.Fields(list), "&")
}

// upstreamConfig returns the settings with which a standby reaches its upstream server, with more parameters.
func (r role) upstreamConfig(more string) (*pgconn.Config, error) {
	conninfo := r.Conninfo
	if r.SenderHost != "" { // the setting may name several hosts
		conninfo = withParameter(withParameter(conninfo, "host", r.SenderHost), "port", fmt.Sprint(r.SenderPort))
	}
	config, err := pgconn.ParseConfig(withParameters(conninfo, more))
	if err != nil {
		return nil, errors.New("primary_conninfo with PRIMARY_LOGIN is not valid, or names a file that cannot be read") // pgx would quote it
	}
	// pgx sends the server each parameter that only libpq knows.
	if address := config.RuntimeParams["hostaddr"]; address != "" && !strings.Contains(address, ",") {
		if strings.HasPrefix(config.Host, "/") {
			config.Host = address
		}
		config.LookupFunc = func(context.Context, string) ([]string, error) { return []string{address}, nil }
	}
	maps.DeleteFunc(config.RuntimeParams, func(key, _ string) bool { return key != "options" && key != "replication" && key != "application_name" })
	config.RuntimeParams["application_name"] = cmp.Or(config.RuntimeParams["application_name"], r.ClusterName, "walreceiver")
	return config, nil
}
