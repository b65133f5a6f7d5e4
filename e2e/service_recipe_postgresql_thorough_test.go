//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

func TestRecipe_PostgreSQLSynchronous(t *testing.T) {
	t.Parallel()
	all := newRecipePostgreSQL(t, 4)
	primary, east, west, cascaded, archived := all[0], all[1], all[2], all[3], all[4]
	primary.sh("echo 'local all copier scram-sha-256' >> data/pg_hba.conf")
	primary.start(postgresServer)
	east.startStandby("east", copierAt(primary))
	west.startStandby("other", "postgresql://copier:s3cret@/?application_name=west&host="+primary.dir)
	cascaded.startStandby("cascaded", copierAt(east))
	archived.startStandby("archived", "")
	for _, in := range all[:4] {
		in.succeeds(manifest.Healthy)
	}

	for want, in := range map[string]*recipeInstance{"0": cascaded, "2": east, "3": primary} {
		if got := in.succeeds(manifest.Rank); got != want {
			t.Errorf("rank prints %s, want %s", got, want)
		}
	}

	primary.synchronous("ANY 1 (east, west)")
	east.awaitFailure(manifest.SafeToStop, "copier may not read pg_stat_replication")
	primary.sql("grant pg_read_all_stats to copier")
	east.synchronous("cascaded") // without effect on a standby
	for _, c := range []struct {
		names          string
		spared, needed []*recipeInstance
	}{
		{"east", []*recipeInstance{west, cascaded, archived}, []*recipeInstance{east}},
		{"WEST", []*recipeInstance{east}, []*recipeInstance{west}},
		{"east, west", []*recipeInstance{east, west}, nil},
		{"*", []*recipeInstance{east, west}, nil},
		{"2 (*)", []*recipeInstance{primary, cascaded}, []*recipeInstance{east, west}},
		{"first 2(east,west,cascaded)", nil, []*recipeInstance{east, west}},
		{"ANY 1 (east, absent)", []*recipeInstance{west}, []*recipeInstance{east}},
		{"absent", nil, []*recipeInstance{primary, east}},
		{"ANY 1 (east, west)", []*recipeInstance{east, west}, nil},
	} {
		t.Log(c.names)
		primary.synchronous(c.names)
		for _, in := range c.spared {
			in.succeeds(manifest.SafeToStop)
		}
		for _, in := range c.needed {
			in.awaitFailure(manifest.SafeToStop, "commits need")
		}
	}

	// A standby that is connected and confirms nothing does not count.
	receiver := west.sh("psql -XAtw -c 'select pid from pg_stat_wal_receiver'")
	west.sh("kill -STOP " + receiver)
	primary.sql("create table written ()")
	east.awaitFailure(manifest.SafeToStop, "0 would be left")
	west.sh("kill -CONT " + receiver)
	east.succeeds(manifest.SafeToStop)

	// Debian gives all standbys the same name.
	west.stop()
	west.startStandby("east", copierAt(primary))
	primary.synchronous("east")
	east.succeeds(manifest.SafeToStop)
	west.stop()
	east.awaitFailure(manifest.SafeToStop, "0 would be left")
}

// After a restart, a delayed standby does not stream until the WAL that it has is due.
func TestRecipe_PostgreSQLDelayed(t *testing.T) {
	t.Parallel()
	all := newRecipePostgreSQL(t, 1)
	primary, delayed := all[0], all[1]
	primary.start(postgresServer)
	delayed.sh("echo recovery_min_apply_delay = 1h >> data/postgresql.conf")
	delayed.startStandby("delayed", copierAt(primary))
	delayed.succeeds(manifest.Healthy)
	primary.sql("create table written ()")
	delayed.repeats(`psql -XAtw -c 'select wait_event from pg_stat_activity' | grep RecoveryApplyDelay`)
	delayed.stop()
	delayed.startStandby("delayed", copierAt(primary))
	delayed.succeeds(manifest.Healthy, manifest.SafeToStop, manifest.Drain)
	delayed.sh(`test -z "$(psql -XAtw -c 'table pg_stat_wal_receiver')"`)
}

// The newest major version, started as a plain postgres -D, needs no env file.
func TestRecipe_PostgreSQLNewest(t *testing.T) {
	t.Parallel()
	bin := reachable(t, fromCondaForge(t, "postgresql"))
	var all []*recipeInstance
	for range 2 {
		all = append(all, newRecipeInstance(t, "postgresql", "postgresql", "THESEUS_NEW="))
	}
	primary, standby, server := all[0], all[1], bin+"/postgres -D $DIR/data -k $DIR -p 5499 -c listen_addresses= -c fsync=off"
	primary.sh(bin + "/initdb --no-sync --no-locale data; echo \"synchronous_standby_names = '*'\" >> data/postgresql.conf")
	primary.startAsUnit(server)
	primary.reports(bin + "/postgres --version | cut -d ' ' -f 3")
	t.Log(primary.succeeds(manifest.RunningVersion))
	standby.sh(bin + "/pg_basebackup -h " + primary.dir + " -p 5499 -D data -R -c fast --no-sync")
	standby.startAsUnit(server)
	standby.succeeds(manifest.Healthy, manifest.Check, manifest.Drain, manifest.Rank)
	primary.succeeds(manifest.Healthy, manifest.Leader, manifest.Check, manifest.SafeToStop)
	standby.awaitFailure(manifest.SafeToStop, "0 would be left")

	psql := bin + "/psql -Xw -h $DIR -p 5499 postgres -c "
	primary.sh(psql + `"select pg_create_physical_replication_slot('east')"`)
	primary.sh("echo synchronized_standby_slots = East >> data/postgresql.conf;" + psql + "'select pg_reload_conf()'")
	primary.awaitFailure(manifest.SafeToStop, "no standby uses the slot east")
	standby.sh("echo primary_slot_name = east >> data/postgresql.conf;" + psql + "'select pg_reload_conf()'")
	primary.succeeds(manifest.SafeToStop)
	standby.unhealthyOnceStopped()
}

func TestRecipeClients_PostgreSQLFull(t *testing.T) {
	t.Parallel()
	in := newRecipePostgreSQL(t, 0)[0].with("PGPORT=" + recipePort(t))
	in.sh("echo 'host all all all scram-sha-256' >> data/pg_hba.conf")
	in.start(postgresServer + " -h " + recipeHost + " -c max_connections=4 -c superuser_reserved_connections=0")
	in.succeeds(manifest.Healthy)
	in.sql("alter role copier connection limit 0")
	client := in.with("CLIENT_USER=copier", "CLIENT_PASSWORD=s3cret")
	client.wantClients("TLS: failed", "the start of a login: passed", "a login with a query: full", "a write: full")
	for range 4 {
		in.start(`sh -c 'while [ -e data/postmaster.pid ]; do psql -Xwc "select pg_sleep(3600)"; done & trap "kill $!" TERM; wait'`)
	}
	in.awaitFull()
}
