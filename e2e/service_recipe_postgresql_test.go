package e2e

import (
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

const (
	postgres       = postgresqlTree + "/usr/lib/postgresql/15/bin/postgres"
	postgresServer = postgres + " -D $DIR/data -k $DIR -h '' -c fsync=off -c shared_buffers=1MB -c wal_retrieve_retry_interval=200ms"
)

// newRecipePostgreSQL returns a primary and copies of it, none of them started. The user copier
// has a password, and may only replicate.
func newRecipePostgreSQL(t *testing.T, standbys int) (all []*recipeInstance) {
	for range standbys + 1 {
		in := newRecipeInstance(t, "postgresql", "postgresql", "PGUSER=postgres", "PGPORT=5432", "THESEUS_NEW="+postgresqlTree)
		in.env = append(in.env, "PGHOST="+in.dir, "CONFIG_DIR="+in.dir+"/data")
		all = append(all, in)
	}
	all[0].link(postgres, "bin/postgres") // also reports the program if it is not installed
	all[0].sh(filepath.Dir(postgres) + `/initdb --no-sync --no-locale --username postgres data
		echo "create role copier login replication password 's3cret'" | ` + postgres + ` --single -F -D data postgres
		printf '%s\n' 'local all postgres trust' 'local replication copier scram-sha-256' > data/pg_hba.conf`)
	for _, in := range all[1:] {
		in.sh("cp -a " + all[0].dir + "/data .; touch data/standby.signal")
	}
	return all
}

func (in *recipeInstance) startStandby(name, conninfo string) {
	in.start(postgresServer + " -c cluster_name=" + name + " -c 'primary_conninfo=" + conninfo + "'")
}

func copierAt(upstream *recipeInstance) string {
	return "user=copier password=s3cret host=" + upstream.dir
}

// sql runs a statement that waits for no standby.
func (in *recipeInstance) sql(statement string) {
	in.t.Helper()
	in.sh(`PGOPTIONS='-c synchronous_commit=local' psql -Xw -c "` + statement + `" -c 'select pg_reload_conf()'`)
}

func (in *recipeInstance) synchronous(names string) {
	in.t.Helper()
	in.sql("alter system set synchronous_standby_names = '" + names + "'")
	in.repeats(`test "$(psql -XAtw -c 'show synchronous_standby_names')" = '` + names + "'")
}

func TestRecipe_PostgreSQL(t *testing.T) {
	t.Parallel()
	all := newRecipePostgreSQL(t, 1)
	primary, standby := all[0], all[1]
	standby.startStandby("east", copierAt(primary))
	standby.reports(postgres + " --version | cut -d ' ' -f 3")
	standby.fails(manifest.Healthy, "receives no WAL")
	standby.fails(manifest.SafeToStop, "cannot ask the primary")
	primary.start(postgresServer)
	primary.succeeds(manifest.Healthy, manifest.Leader, manifest.Check, manifest.Drain, manifest.SafeToStop)
	standby.succeeds(manifest.Healthy, manifest.Drain, manifest.SafeToStop)
	standby.fails(manifest.Leader, "")
	wantInCluster(primary.succeeds(manifest.Cluster), standby)

	primary.synchronous("east")
	standby.awaitFailure(manifest.SafeToStop, "cannot ask the primary")
	standby.with("PRIMARY_LOGIN=user=postgres").awaitFailure(manifest.SafeToStop, "commits need 1 synchronous standby(s), and 0 would be left")
	standby.with("ALLOW_OUTAGE=yes").succeeds(manifest.SafeToStop)
	primary.succeeds(manifest.SafeToStop)

	manager := primary.with("PGAPPNAME=Patroni heartbeat")
	manager.start("psql -Xw -c 'select pg_sleep(3600)'")
	primary.awaitFailure(manifest.Check, "patroni manages this server")
	primary.with("FAILOVER_PAUSED=yes").succeeds(manifest.Check)
	manager.stop()
	primary.sql("select pg_terminate_backend(pid) from pg_stat_activity where application_name ~ 'Patroni'")

	standby.unhealthyOnceStopped()
	standby.succeeds(manifest.Drain, manifest.Check)
	standby.sh("echo no_such_setting = 1 >> data/postgresql.conf")
	standby.fails(manifest.Check, "no_such_setting")
	primary.awaitFailure(manifest.SafeToStop, "and 0 would be left")
	primary.unhealthyOnceStopped()
}
