//go:build thorough

package e2e

import (
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

const asShop = "cd " + lab.ShopDir + "; set -a; . ./shop.env; "

// administer runs statements as the superuser.
func (l shopLab) administer(database, statements string) {
	l.t.Helper()
	const psql = "cd /; runuser -u postgres -- psql -Xq -v ON_ERROR_STOP=1 "
	l.on(l.shop.Backend, psql+database+" <<'END'\n"+statements+"\nEND")
}

// Each database is restored as it was, or `restore --check` refuses it.
func TestShop_RestoresUsualDatabases(t *testing.T) {
	t.Parallel()
	l := bootShop(t)
	check(t, l.shop.Start(testContext(t)))
	l.onEach("systemctl stop shop")
	l.administer("postgres", "CREATE USER reader")
	run := func(script string) string { return l.on(l.Hosts[0], asShop+script) }
	for _, c := range []struct{ prepare, refusal string }{
		{"ALTER SCHEMA public OWNER TO shop; CREATE EXTENSION pg_trgm", ""},
		{"GRANT ALL ON SCHEMA public TO shop; GRANT SELECT ON ALL TABLES IN SCHEMA public TO reader", ""},
		{"ALTER DEFAULT PRIVILEGES IN SCHEMA public GRANT SELECT ON TABLES TO reader", ""},
		{"SET ROLE shop; ALTER DEFAULT PRIVILEGES GRANT SELECT ON TABLES TO reader; CREATE EXTENSION citext", ""},
		{"CREATE EXTENSION pg_stat_statements", ""},
		{"CREATE TABLE rates AS SELECT 1; GRANT SELECT ON rates TO shop; CREATE VIEW all_rates AS TABLE rates", ""},
		{"CREATE VIEW report AS SELECT count(*) FROM shop_order", "the view public.report of postgres"},
		{"CREATE PUBLICATION feed FOR ALL TABLES", "the subscribers of the publication feed"},
		{"CREATE TABLE audit (id bigint REFERENCES shop_order)", "audit_id_fkey"},
		{"CREATE TABLE notes (); GRANT ALL ON notes TO shop", "may change the table notes"},
	} {
		t.Log(c.prepare)
		l.administer("postgres", "DROP DATABASE shop WITH (FORCE); CREATE DATABASE shop OWNER shop")
		run("./checkout 1.0.0; python3 -B dist/manage migrate")
		check(t, l.shop.AddOrders(testContext(t), 10))
		l.administer("shop", c.prepare)
		if c.refusal != "" {
			wantWords(t, run("if dist/restore --check 2>&1; then exit 1; fi"), c.refusal)
			continue
		}
		before := l.schema()
		run(`dist/restore --check; pg_dump --format custom --file shop.dump
			./checkout 2.0.0; python3 -B dist/manage migrate; dist/restore shop.dump`)
		l.wantSchema(before)
		l.wantCount("shop_order", "10")
	}
}

// A pooler is refused before the outage, until the commands have their own way to the database.
func TestShop_Pooler(t *testing.T) {
	t.Parallel()
	l := adoptedShop(t)
	l.on(l.shop.Backend, asShop+`sed -i -e '/^\[databases\]/a shop = host=127.0.0.1' -e '/^listen_addr/d' \
			-e '/^\[pgbouncer\]/a pool_mode = transaction\nlisten_addr = *' /etc/pgbouncer/pgbouncer.ini
		echo "\"shop\" \"$PGPASSWORD\"" >/etc/pgbouncer/userlist.txt; systemctl restart pgbouncer`)
	l.onEach("echo PGPORT=6432 >>/etc/shop.env; systemctl restart shop")
	l.awaitHealthy("shop")
	file := l.build("2.0.0", "2.0.0", shopFailsHalfway)
	wantWords(t, l.failsChecks(shopUpgrade+file), "through a pooler")

	l.onEach("mkdir -p /etc/theseus/services; echo PGPORT=5432 >/etc/theseus/services/shop.env")
	l.theseus(7, shopUpgrade+file)
	if failed := l.underWriters(func() {}); failed > 0 {
		t.Errorf("%d requests failed after the undo", failed)
	}
}

// `migrate shop 0002` would undo the rename, and drop the table of refunds.
func TestShop_OnlyForward(t *testing.T) {
	t.Parallel()
	l := bootShop(t)
	check(t, l.shop.Start(testContext(t)))
	l.on(l.Hosts[0], asShop+`./checkout 2.0.0; manage() { python3 -B dist/manage "$@"; }
		if manage forward shop 0002 --check || PGPORT=1 manage showmigrations; then exit 1; fi
		manage forward shop 0003; manage forward shop 0002; manage forward shop 0002 --check; manage migrate --check`)
}

// The commands of the manual's "Staging, then production", with a database for each.
func TestShop_StagingThenProduction(t *testing.T) {
	t.Parallel()
	l := adoptedShop(t)
	l.administer("postgres", "CREATE DATABASE staging OWNER shop")
	l.on(l.shop.Backend, `echo 'host staging shop samenet scram-sha-256' | tee -a /etc/postgresql/*/main/pg_hba.conf
		systemctl reload postgresql`)
	l.on(l.Hosts[0], asShop+`echo PGDATABASE=staging >>/etc/shop.env
		PGDATABASE=staging python3 -B /opt/shop/manage migrate; systemctl restart shop`)
	for i, name := range []string{"staging", "production", "production"} {
		l.on(l.Hosts[i], "mkdir -p /etc/theseus/services; echo CLUSTER="+name+" >/etc/theseus/services/shop.env")
		l.theseus(0, "host label "+l.Hosts[i].Name+" env="+name)
	}
	l.awaitOn(l.Hosts[0], `list=$(theseus service list -o table)
		grep -q '1 of 1.*staging' <<<"$list" && grep -q '2 of 2.*production' <<<"$list"`)
	file, production := l.build("2.0.0", "2.0.0", ""), l.schema()

	l.theseus(0, shopUpgrade+file+" --on env=staging")
	l.theseus(0, "system upgrade complete")
	l.wantSchema(production)
	l.theseus(0, shopUpgrade+file+" --on env=production")
	l.wantServing("2.0.0")
	l.wantCount("shop_order WHERE cents IS NULL", "0")
}
