// Package postgresql is the code of the recipe for PostgreSQL 12 and later, without a failover manager.
package postgresql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/pgclient"
	"github.com/theseusd/theseus/model/manifest"
)

// Driver is called by the recipe postgresql.
var Driver = driver.Driver{
	Name:      "postgresql",
	Starts:    starts,
	Managed:   runByPatroni,
	Adapt:     adapt,
	Addresses: []string{"PGHOST"},
	Probe:     probe,
	Clients:   clients,
	Full:      pgclient.IsFull,
	Cluster:   clusterID,
	Commands: map[manifest.Command]func(context.Context, *driver.Instance) error{
		manifest.Check: check, manifest.Drain: drain, manifest.SafeToStop: safeToStop, manifest.Rank: rank,
	},
}

// health is the answer to healthQuery.
type health struct {
	Version, DataDir string
	Started          int64 // microseconds since 1970
	Standby          bool
	Streaming        bool
	Receiving        bool // WAL has arrived in the last minute, also from an archive
	// Delaying is set while a delayed standby has WAL that is not due yet. After a start it streams only once it
	// has replayed all of that.
	Delaying bool
}

const healthQuery = `select substring(current_setting('server_version') from '^[0-9a-z.]+'), current_setting('data_directory'),
	(extract(epoch from pg_postmaster_start_time()) * 1e6)::bigint, pg_is_in_recovery(), streaming,
	waiting and exists (select from pg_ls_waldir() where modification > greatest(pg_postmaster_start_time(), now() - interval '1 minute')),
	waiting and delay > '0' and (exists (select from pg_stat_activity where wait_event = 'RecoveryApplyDelay')
		or coalesce(pg_last_xact_replay_timestamp() > now() - delay - interval '1 minute', false))
	from (select exists (select from pg_stat_wal_receiver where status = 'streaming') as streaming, current_setting('recovery_min_apply_delay')::interval as delay) as s,
	lateral (select pg_is_in_recovery() and not streaming as waiting) as w`

// probe lets a standby stay healthy for a minute while its upstream server restarts.
func probe(ctx context.Context, in *driver.Instance) (driver.State, error) {
	s, err := connect(ctx, in)
	if err != nil {
		return driver.State{}, err
	}
	defer s.close(ctx)
	h, err := queryRow[health](ctx, s, healthQuery)
	if err != nil {
		return driver.State{}, in.Using(fmt.Errorf("ask PostgreSQL as a superuser: %w", err), "PGUSER")
	}
	if h.Standby && !h.streamedLately() && !h.Receiving && !h.Delaying {
		err = errors.New("the standby receives no WAL: see its log, and start its upstream server")
	}
	return driver.State{Version: h.Version, Leader: !h.Standby}, err
}

// streamedLately reports whether this probe or one of the last minute has seen the standby stream. The server does
// not say when streaming ended, and an idle one has no recent WAL. Backups leave out the directory of the note.
func (h health) streamedLately() bool {
	note := filepath.Join(h.DataDir, "pg_stat_tmp", "theseus-streaming")
	if h.Streaming {
		os.WriteFile(note, nil, 0o600) // another user than the server's does without
		return true
	}
	info, err := os.Stat(note)
	return err == nil && info.ModTime().After(time.UnixMicro(h.Started)) && time.Since(info.ModTime()) < time.Minute
}

// clusterID returns the system identifier, which a standby must share with its primary.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	s, err := connect(ctx, in)
	if err != nil {
		return "", err
	}
	defer s.close(ctx)
	system, err := queryRow[struct{ ID string }](ctx, s, "select system_identifier::text from pg_control_system()")
	if err != nil {
		return "", in.Using(fmt.Errorf("read the system identifier: %w", err), "PGUSER")
	}
	return system.ID, nil
}

const managerQuery = `select coalesce(min(substring(lower(name) from '^patroni|^repmgr|pgautofailover')), '') from (
	select application_name from pg_stat_activity where backend_type = 'client backend'
	union select setting from pg_settings where name = 'shared_preload_libraries' and setting ~ 'pgautofailover') as seen (name)`

// badRuleQuery finds a line of pg_hba.conf that a reload skips, and a start does not. Only a superuser may run it.
const badRuleQuery = `select coalesce(min('line ' || line_number || ': ' || error), '') from pg_hba_file_rules where type is null`

const insufficientPrivilege = "42501"

// check tries the new program, and looks for a failover manager, which would take the primary's restart for a
// failure. A server that is down is left to the probes.
func check(ctx context.Context, in *driver.Instance) error {
	if err := checkProgram(ctx, in); err != nil {
		return err
	}
	return ifRunning(ctx, in, func(s session) error {
		rule, err := queryRow[struct{ Fault string }](ctx, s, badRuleQuery)
		if refusal, ok := errors.AsType[*pgconn.PgError](err); err != nil && !(ok && refusal.Code == insufficientPrivilege) {
			return fmt.Errorf("read pg_hba.conf: %w", err)
		}
		if rule.Fault != "" {
			return fmt.Errorf("the server would not start again: correct pg_hba.conf, %s", rule.Fault)
		}
		if in.Getenv("FAILOVER_PAUSED") == "yes" {
			return nil
		}
		manager, err := queryRow[struct{ Name string }](ctx, s, managerQuery)
		if err != nil || manager.Name == "" {
			return err
		}
		remedy := "pause it, and set FAILOVER_PAUSED=yes in " + in.EnvFile()
		if manager.Name == "patroni" {
			remedy = "use the recipe patroni; or " + remedy
		}
		return fmt.Errorf("%s manages this server, and may fail over when it restarts: %s", manager.Name, remedy)
	})
}

// checkProgram assumes Debian's paths if a script hides the server's. They need a version, which a registration lacks.
func checkProgram(ctx context.Context, in *driver.Instance) error {
	major, _, _ := strings.Cut(in.Getenv("THESEUS_VERSION"), ".")
	l := layoutOf(in.Launch)
	if major == "" && l.program == "" {
		return nil
	}
	debian := driver.Default("/etc/postgresql/" + cmp.Or(major, shippedMajor) + "/main")
	dir := in.Setting("CONFIG_DIR", driver.Found{Value: l.configDir, Origin: in.Unit}, debian)
	return in.Using(TryProgram(ctx, in, cmp.Or(l.program, debianProgram(major)), dir, l.configFile), "CONFIG_DIR")
}

// TryProgram lets the new version of a program read a server's configuration. configFile may be "".
func TryProgram(ctx context.Context, in *driver.Instance, program, configDir, configFile string) error {
	args := []string{"-C", "data_directory", "-D", configDir}
	if configFile != "" {
		args = append(args, "-c", "config_file="+configFile)
	}
	program = filepath.Join(cmp.Or(in.Getenv("THESEUS_NEW"), "/"), program)
	if out, err := exec.CommandContext(ctx, program, args...).CombinedOutput(); err != nil {
		return fmt.Errorf("%s does not run with this host's configuration: %s (%w)", program, out, err)
	}
	return nil
}

// ifRunning calls do unless the server is down.
func ifRunning(ctx context.Context, in *driver.Instance, do func(session) error) error {
	s, err := connect(ctx, in)
	if errors.Is(err, errDown) {
		return nil
	} else if err != nil {
		return err
	}
	defer s.close(ctx)
	return do(s)
}

// drain shortens the stop with a checkpoint, which may take as long as the command may.
func drain(ctx context.Context, in *driver.Instance) error {
	return ifRunning(ctx, in, func(s session) error {
		if err := s.Exec(ctx, "checkpoint").Close(); err != nil {
			return fmt.Errorf("checkpoint: %w", err)
		}
		return nil
	})
}
