package pgbouncer

import (
	"cmp"
	"context"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model/manifest"
)

var sessionMode = lazyregexp.New(`(?i)^[^;#]*pool_mode\s*=\s*'?session`)

// poolsSessions reports whether a client may keep a server between its transactions. The unit's stop waits for such a
// client until systemd kills pgbouncer, so only then is there anything to drain.
func (c *config) poolsSessions() bool {
	return c.settings["pool_mode"].Value == "" || slices.ContainsFunc(c.unlogged, sessionMode.MatchString)
}

// console is a session at the database pgbouncer.
type console struct {
	conn   *pgconn.PgConn
	in     *driver.Instance
	config *config
}

// atConsole calls do if pgbouncer answers and pools sessions. At its Unix socket, pgbouncer lets its own user in
// without a password.
func atConsole(ctx context.Context, in *driver.Instance, do func(console) error) error {
	c, err := readConfig(in)
	if err != nil || !c.poolsSessions() || c.answers(ctx, in) != nil {
		return err
	}
	host, port := c.listener(in)
	if in.Getenv("PGHOST") == "" {
		host = cmp.Or(c.socketDir(in).Value, host)
	}
	user := in.Setting("PGUSER", driver.Default("pgbouncer"))
	in.Secret("PGPASSWORD") // pgconn reads it, and the PGSSL* keys
	login, cancel := in.Request(ctx)
	defer cancel()
	conn, err := pgconn.Connect(login, "postgres:///pgbouncer?"+url.Values{"host": {host}, "port": {port}, "user": {user}}.Encode())
	if err != nil {
		return needsAdmin(in, err)
	}
	defer conn.Close(ctx)
	return do(console{conn, in, c})
}

func needsAdmin(in *driver.Instance, err error) error {
	err = fmt.Errorf("the drain needs pgbouncer's console: %w: set PGUSER and PGPASSWORD in %s to one of its admin_users", err, in.EnvFile())
	return in.Using(err, "PGUSER", "PGPASSWORD")
}

// row holds values by the names of their columns, which differ between versions.
type row map[string]string

func (c console) run(ctx context.Context, command string) (rows []row, err error) {
	ctx, cancel := c.in.Request(ctx)
	defer cancel()
	results, err := c.conn.Exec(ctx, command).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%s: %w", command, err)
	}
	for _, result := range results {
		for _, values := range result.Rows {
			r := row{}
			for i, column := range result.FieldDescriptions {
				r[column.Name] = string(values[i])
			}
			rows = append(rows, r)
		}
	}
	return rows, nil
}

func (c console) get(ctx context.Context, key string) (string, error) {
	rows, err := c.run(ctx, "SHOW CONFIG")
	for _, r := range rows {
		if r["key"] == key {
			return r["value"], nil
		}
	}
	return "", cmp.Or(err, fmt.Errorf("pgbouncer has no setting %s: remove drain and undrain from the manifest", key))
}

func (c console) set(ctx context.Context, key, value string) error {
	_, err := c.run(ctx, fmt.Sprintf("SET %s = '%s'", key, value))
	return err
}

// checkRights gives a setting the value that it has, which a user of stats_users may not do.
func (c console) checkRights(ctx context.Context) error {
	value, err := c.get(ctx, "server_fast_close")
	if err != nil {
		return err
	}
	if err := c.set(ctx, "server_fast_close", value); err != nil {
		return needsAdmin(c.in, err)
	}
	return nil
}

// drainSettings refuse new clients, and end each session after its transaction. The first one marks the drain.
var drainSettings = []struct{ key, drained, byDefault string }{
	{"max_client_conn", "0", "100"}, {"server_fast_close", "1", "0"}, {"client_idle_timeout", "1", "0"},
}

// drain acts only as a part of the stop. No usual health check sees its refusals, so a balancer would go on sending clients.
func drain(ctx context.Context, in *driver.Instance) error {
	if in.Getenv(recipe.StopLaterKey) != "" {
		return nil
	}
	return atConsole(ctx, in, func(c console) error {
		for _, s := range drainSettings {
			if err := c.set(ctx, s.key, s.drained); err != nil {
				return err
			}
		}
		return driver.Await(ctx, cmp.Or(in.Limit, manifest.DefaultTimeout), time.Second, c.endSessions)
	})
}

// endSessions returns an error while a pool in session mode has clients.
func (c console) endSessions(ctx context.Context) error {
	if _, err := c.run(ctx, "RECONNECT"); err != nil {
		return err
	}
	pools, err := c.run(ctx, "SHOW POOLS")
	for _, p := range pools {
		if p["pool_mode"] == "session" && p["database"] != "pgbouncer" && p["cl_active"] != "0" {
			return fmt.Errorf("%s client(s) of %s are still in a transaction: end them, or raise the manifest's timeout",
				p["cl_active"], p["database"])
		}
	}
	return err
}

// undrain restores the file's values. RELOAD would also apply the edits that are meant for the next start.
func undrain(ctx context.Context, in *driver.Instance) error {
	return atConsole(ctx, in, func(c console) error {
		mark := drainSettings[0]
		if value, err := c.get(ctx, mark.key); value != mark.drained {
			return err
		}
		for _, s := range slices.Backward(drainSettings) {
			if err := c.set(ctx, s.key, cmp.Or(c.config.settings[s.key].Value, s.byDefault)); err != nil {
				return err
			}
		}
		return nil
	})
}
