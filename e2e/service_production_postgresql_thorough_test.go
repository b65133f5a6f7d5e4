//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5"

	"github.com/theseusd/theseus/e2e/lab"
)

// withMajor replaces $MAJOR with the version of PostgreSQL in the hosts' release.
func withMajor(text string) string {
	return strings.ReplaceAll(text, "$MAJOR", lab.OnDebian("15", "17"))
}

var postgresqlPatch = strings.Fields(withMajor("postgresql-$MAJOR postgresql-client-$MAJOR libpq5"))

// productionPostgreSQL is the cluster orders on port 5544, with TLS and passwords. The primary is on n1, and one
// of its two standbys must confirm each commit.
const productionPostgreSQL = `cd /; conf=/etc/postgresql/$MAJOR/orders data=/var/lib/postgresql/$MAJOR/orders
systemd-tmpfiles --create postgresql-common.conf; pg_dropcluster $MAJOR main || true
pg_createcluster $MAJOR orders --port 5544 --locale C -- --no-sync > /dev/null
cat > $conf/conf.d/orders.conf <<END
listen_addresses = '$IP'
ssl = on
ssl_cert_file = '/etc/pki/host.pem'
ssl_key_file = '/etc/pki/host.key'
wal_keep_size = 256MB
synchronous_standby_names = 'ANY 1 (*)'
END
printf '%s\n' 'local all postgres peer' 'hostssl all,replication all 192.0.2.0/24 scram-sha-256' > $conf/pg_hba.conf
if [ $NAME = n1 ]; then
	systemctl enable --now postgresql@$MAJOR-orders
	runuser -u postgres -- psql -Xq -p 5544 -c 'set synchronous_commit = local' -c "create role copier login replication password 'S3cret-copier' in role pg_read_all_stats;
		create role shop login password 'S3cret-shop'; create table load (key int); grant all on load to shop"
else
	rm -r $data; echo '*:*:*:copier:S3cret-copier' | install -o postgres -m 600 /dev/stdin ~postgres/.pgpass
	until runuser -u postgres -- pg_basebackup -wR -D $data -c fast --no-sync -d 'host=n1 port=5544 user=copier sslmode=verify-full sslrootcert=/etc/pki/ca.pem'; do sleep 2; done
	systemctl enable --now postgresql@$MAJOR-orders
fi`

const productionPsql = "cd /; runuser -u postgres -- psql -XAt -p 5544 -c "

// writeRows starts a client that inserts rows on whichever host is the primary.
func (l productionLab) writeRows() *lab.Traffic {
	config := must[*pgx.ConnConfig](l.t)(pgx.ParseConfig("host=192.0.2.1,192.0.2.2,192.0.2.3 port=5544 user=shop password=S3cret-shop dbname=postgres " +
		"target_session_attrs=read-write connect_timeout=10 sslmode=verify-full sslrootcert=" + l.shared("pki/ca.pem")))
	config.DialFunc = l.Dial
	var conn *pgx.Conn
	return startTraffic(l.t, func(key int) (err error) {
		ctx, cancel := context.WithTimeout(l.t.Context(), testTimeout)
		defer cancel()
		if conn == nil {
			if conn, err = pgx.ConnectConfig(ctx, config); err != nil {
				return err
			}
		}
		if _, err = conn.Exec(ctx, fmt.Sprintf("insert into load values (%d)", key)); err != nil {
			conn.Close(ctx)
			conn = nil
		}
		return err
	})
}

func TestProduction_PostgreSQL(t *testing.T) {
	t.Parallel()
	service, unit := withMajor("postgresql-$MAJOR-orders"), withMajor("postgresql@$MAJOR-orders")
	l := newProductionLab(t, nil, postgresqlPatch)
	n1, n2, n3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]
	l.setUp(giveCertificates("/etc/pki", "postgres") + withMajor(productionPostgreSQL))
	l.register(service)
	wantSameCluster := l.wantCluster(service, `\d{19}`)
	out := l.on(n2, "theseus service test "+service+" -o table; theseus service init postgresql; cat postgresql.yaml")
	t.Log(out)
	wantWords(t, out, withMajor("PGPORT=5544 from /var/lib/postgresql/$MAJOR/orders/postmaster.pid"), "unit: "+unit+".service")

	traffic := l.writeRows()
	l.restart(service, unit)
	l.patch(unit)
	wantSameCluster()
	l.wantWrites(traffic, productionPsql+"'table load'")

	l.wantUnknownPeerCountedBy([]*lab.Host{n2}, n3, service, unit, "commits need 1 synchronous standby(s), and 0 would be left")
	l.on(n3, "systemctl enable --now "+unit)
	l.register(service)

	// n3 becomes a delayed standby of n2, and so must go before it.
	l.on(n1, productionPsql+`"alter system set synchronous_standby_names = ''" -c 'select pg_reload_conf()'`)
	l.on(n3, "sed -i s/n1/n2/ ~postgres/*/orders/postgresql.auto.conf;"+productionPsql+`"alter system set recovery_min_apply_delay = '1h'" -c 'select pg_reload_conf()'`)
	l.awaitAll(productionPsql + "'select count(*) from pg_stat_replication' | grep -x $((${NAME#n} < 3))")
	l.on(n1, productionPsql+"'insert into load values (-1)'")
	l.restart(service, unit)
	if starts := l.onEach(productionPsql + "'select extract(epoch from pg_postmaster_start_time())'"); !slices.IsSorted([]string{starts[2], starts[1], starts[0]}) {
		t.Errorf("the servers started at %q, want n3 first and n1 last", starts)
	}
}
