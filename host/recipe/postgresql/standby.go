package postgresql

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// role is the answer to roleQuery.
type role struct {
	Standby               bool
	Conninfo, ClusterName string // the first may hold a password
	SenderHost            string // "" unless it streams
	SenderPort            int
	Feeds                 bool // other servers stream from it
}

const roleQuery = `select pg_is_in_recovery(), current_setting('primary_conninfo'), current_setting('cluster_name'),
	coalesce((select sender_host from pg_stat_wal_receiver), ''), coalesce((select sender_port from pg_stat_wal_receiver), 0),
	exists (select from pg_stat_replication)`

// upstream describes the server from which a standby streams.
type upstream struct {
	standby     bool
	synchronous string // its synchronous_standby_names
}

// askUpstream logs in as for replication, which needs no further rights.
func (r role) askUpstream(ctx context.Context, in *driver.Instance) (u upstream, err error) {
	s, err := r.connect(ctx, in, "dbname=replication replication=true")
	if err != nil {
		return u, err
	}
	defer s.close(ctx)
	ctx, cancel := in.Request(ctx)
	defer cancel()
	show := func(name string) string {
		results, showErr := s.Exec(ctx, "SHOW "+name).ReadAll()
		if showErr != nil {
			err = showErr
			return ""
		}
		return string(results[0].Rows[0][0])
	}
	if state := s.ParameterStatus("in_hot_standby"); state != "" { // since 14
		u.standby = state == "on"
	} else {
		u.standby = show("transaction_read_only") == "on" && show("default_transaction_read_only") == "off"
	}
	u.synchronous = show("synchronous_standby_names")
	return u, err
}

func (r role) connect(ctx context.Context, in *driver.Instance, parameters string) (session, error) {
	config, err := r.upstreamConfig(parameters)
	if err != nil {
		return session{}, err
	}
	return open(ctx, in, config)
}

// rank puts a standby before its upstream server, so that no server gets WAL from a newer one. A server sees only
// its neighbours, so those in the middle of a chain of four or more standbys have the same rank.
func rank(ctx context.Context, in *driver.Instance) error {
	const leaf, inner, belowPrimary, primary = 0, 1, 2, 3
	place := leaf
	err := ifRunning(ctx, in, func(s session) error {
		r, err := queryRow[role](ctx, s, roleQuery)
		switch {
		case !r.Standby:
			place = primary
		case r.Feeds && r.Conninfo == "":
			place = belowPrimary
		case r.Feeds:
			place = belowPrimary
			if u, err := r.askUpstream(ctx, in); err == nil && u.standby {
				place = inner
			}
		}
		return err
	})
	if err == nil {
		_, err = fmt.Fprintln(in.Stdout, place)
	}
	return err
}

// safeToStop requires that commits keep their synchronous standbys. Only the primary knows whether they need this one.
func safeToStop(ctx context.Context, in *driver.Instance) error {
	s, err := connect(ctx, in)
	if err != nil {
		return err
	}
	defer s.close(ctx)
	r, err := queryRow[role](ctx, s, roleQuery)
	switch {
	case err != nil:
		return err
	case !r.Standby:
		if err := checkSlots(ctx, s); err != nil {
			return err
		}
		return keepsStandbys(ctx, s, "")
	case r.Conninfo == "": // it reads an archive
		return nil
	}
	u, err := r.askUpstream(ctx, in)
	if err == nil && (u.standby || u.synchronous == "") {
		return nil
	}
	var primary session
	if err == nil {
		primary, err = r.connect(ctx, in, "dbname=postgres "+in.Secret("PRIMARY_LOGIN"))
	}
	if err != nil {
		return fmt.Errorf("cannot ask the primary whether its commits need this standby: %w: start it, allow the login in pg_hba.conf, set PRIMARY_LOGIN, %s", err, orAccept(in))
	}
	defer primary.close(ctx)
	own := ""
	if r.SenderHost != "" { // a delayed standby may not stream yet
		own = primary.ParameterStatus("application_name")
	}
	return keepsStandbys(ctx, primary, own)
}

// idleSlotsQuery finds nothing before version 17, which introduced the setting.
const idleSlotsQuery = `select coalesce(string_agg(name, ', '), '')
	from regexp_split_to_table(lower(current_setting('synchronized_standby_slots', true)), '[\s,"]+') as name
	where name <> '' and not exists (select from pg_replication_slots where slot_name = name and active)`

// checkSlots returns an error if a primary's logical senders, and so its shutdown, would wait for an absent standby.
func checkSlots(ctx context.Context, primary session) error {
	idle, err := queryRow[struct{ Names string }](ctx, primary, idleSlotsQuery)
	if err != nil || idle.Names == "" {
		return err
	}
	return fmt.Errorf("the shutdown may hang, because no standby uses the slot %s of synchronized_standby_slots: "+
		"start that standby, or remove the slot from the setting", idle.Names)
}

func orAccept(in *driver.Instance) string {
	return "or accept waiting commits with ALLOW_OUTAGE=yes in " + in.EnvFile()
}

const confirmedQuery = `select application_name from pg_stat_replication where state = 'streaming' and sync_priority > 0
	and $1::pg_lsn < case current_setting('synchronous_commit') when 'remote_apply' then replay_lsn else flush_lsn end`

// markQuery returns the end of the WAL, and takes a transaction ID, so that an empty commit follows that position.
// Without it a standby that hangs would count while the primary is idle. Such a commit waits for no standby.
const markQuery = `select pg_current_wal_insert_lsn()::text, txid_current()`

// confirmTime covers the WAL writer's delay in flushing that commit.
const confirmTime = 3 * time.Second

// keepsStandbys asks a primary. A standby counts if it confirms a new commit. own is the name of the standby that
// stops, or "".
func keepsStandbys(ctx context.Context, primary session, own string) error {
	now, err := queryRow[struct {
		Names, User string
		MayRead     bool
	}](ctx, primary, `select current_setting('synchronous_standby_names'), user::text, pg_has_role('pg_read_all_stats', 'usage')`)
	if err != nil || now.Names == "" {
		return err
	}
	if !now.MayRead {
		return fmt.Errorf("%s may not read pg_stat_replication: grant it pg_read_all_stats, set PRIMARY_LOGIN, %s", now.User, orAccept(primary.in))
	}
	mark, err := queryRow[struct {
		Position string
		ID       int64
	}](ctx, primary, markQuery)
	if err != nil {
		return err
	}
	for deadline := time.Now().Add(confirmTime); ; sleep.For(ctx, 100*time.Millisecond) {
		last := time.Now().After(deadline)
		rows, err := primary.query(ctx, confirmedQuery, []byte(mark.Position))
		var confirmed []string
		for _, row := range rows {
			confirmed = append(confirmed, string(row[0]))
		}
		needed, left := neededStandbys(now.Names), without(confirmed, own)
		if err != nil || left >= needed {
			return err
		}
		if last {
			return fmt.Errorf("commits need %d synchronous standby(s), and %d would be left: start or add one, empty synchronous_standby_names meanwhile, %s", needed, left, orAccept(primary.in))
		}
	}
}

var standbyCount = lazyregexp.New(`(?i)^\s*(?:first|any)?\s*(\d+)\s*\(`)

// neededStandbys returns how many standbys a synchronous_standby_names that is not empty asks for.
func neededStandbys(names string) int {
	n := 1
	if m := standbyCount.FindStringSubmatch(names); m != nil {
		n, _ = strconv.Atoi(m[1])
	}
	return n
}

// without counts the standbys that are left when one with a name stops. Several may have that name.
func without(names []string, own string) int {
	if own != "" && slices.Contains(names, own) {
		return len(names) - 1
	}
	return len(names)
}
