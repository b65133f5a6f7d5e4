//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/internal/service/manifest"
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
