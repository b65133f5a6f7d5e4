//go:build thorough

package e2e

import (
	"context"
	"database/sql"
	"strings"
	"testing"
	"time"

	"github.com/go-sql-driver/mysql"

	"github.com/theseusd/theseus/e2e/lab"
)

// productionGalera has its own socket and ports, and TLS for clients and for replication. A copy of all data would need stunnel for that.
const productionGalera = `cat > /etc/mysql/mariadb.conf.d/70-orders.cnf <<END
[client-server]
socket = /run/mysqld/orders.sock
[mariadbd]
bind-address = $IP
port = 13306
ssl_ca = /etc/mysql/pki/ca.pem
ssl_cert = /etc/mysql/pki/host.pem
ssl_key = /etc/mysql/pki/host.key
require_secure_transport = ON
innodb_log_file_size = 8M
[sst]
ssl-mode = DISABLED
[galera]
wsrep_on = ON
wsrep_provider = /usr/lib/galera/libgalera_smm.so
wsrep_cluster_name = orders
wsrep_cluster_address = gcomm://n1:14567,n2:14567,n3:14567
wsrep_node_address = $IP:14567
binlog_format = ROW
innodb_autoinc_lock_mode = 2
wsrep_provider_options = "gcache.size=32M;evs.suspect_timeout=PT30S;evs.inactive_timeout=PT1M;evs.install_timeout=PT1M;socket.ssl_ca=/etc/mysql/pki/ca.pem;socket.ssl_cert=/etc/mysql/pki/host.pem;socket.ssl_key=/etc/mysql/pki/host.key"
END
sed -i '/^socket/d' /etc/mysql/debian.cnf`

func TestProduction_Galera(t *testing.T) {
	t.Parallel()
	const service, unit = "galera", "mariadb"
	debs := []string{"mariadb-server", "mariadb-server-core", "mariadb-client", "mariadb-client-core"}
	l := newProductionLab(t, []string{"fail2ban"}, append(debs, "mariadb-common"))
	first := l.Hosts[0]
	wantWords(t, l.on(first, "systemctl start mariadb; ! theseus service register --yes"), "no service with a recipe")

	l.setUp(giveCertificates("/etc/mysql/pki", "mysql") + productionGalera)
	l.on(first, `galera_new_cluster; mariadb -e "CREATE DATABASE shop; CREATE TABLE shop.orders (id INT PRIMARY KEY);
		CREATE USER shop IDENTIFIED BY 'S3cret-shop' REQUIRE X509; GRANT ALL ON shop.* TO shop"`)
	for _, h := range l.others(first) {
		l.on(h, "systemctl start mariadb || { journalctl --unit mariadb --lines 40; exit 1; }")
	}
	l.register(service)
	wantSameCluster := l.wantCluster(service, `[-0-9a-f]{36}`)
	const test = "theseus service test galera -o table || true"
	wantWords(t, l.on(first, test), "as the user mysql", "SOCKET=/run/mysqld/orders.sock")
	wantWords(t, l.on(first, "mariadb -e 'SET GLOBAL wsrep_desync = ON'; "+test+"; mariadb -e 'SET GLOBAL wsrep_desync = OFF'"), "the node is Donor/Desynced")
	// A script stands in for the server of another series.
	const checkNext = `runuser -u mysql -- env THESEUS_NEW=/tmp/next THESEUS_LAUNCH='{"Running": {"Args": ["/usr/sbin/mariadbd"]}}' theseus recipe galera check`
	l.on(first, "printf '#!/bin/sh\necho mariadbd Ver 11.4.5' | install -D /dev/stdin /tmp/next/usr/sbin/mariadbd; "+checkNext)
	wantWords(t, l.on(first, "mariadb -e 'SET GLOBAL innodb_fast_shutdown = 2'; "+checkNext+" 2>&1 || true; mariadb -e 'SET GLOBAL innodb_fast_shutdown = 1'"), "needs a clean shutdown")
	l.setUp("journalctl --unit mariadb > log; if grep 'Access denied' log; then exit 1; fi")
	// A client check without a login leaves a line. Neither a probe nor a list may.
	l.on(first, `aborted() { journalctl --unit mariadb | grep -c 'Aborted connection'; }
		before=$(aborted); for i in 1 2 3; do theseus service list; sleep 3; done; [ $(aborted) = $before ]`)

	wantNoLockOut(l, first)

	var nodes []*sql.DB
	for i, address := range l.Addresses("13306") {
		config := mysql.NewConfig()
		config.Net, config.Addr, config.User, config.Passwd, config.DialFunc, config.Logger = "tcp", address, "shop", "S3cret-shop", l.Dial, &mysql.NopLogger{}
		config.TLS = l.clientTLS()
		connector, err := mysql.NewConnector(config)
		check(t, err)
		nodes = append(nodes, sql.OpenDB(connector))
		t.Cleanup(func() { nodes[i].Close() })
	}
	traffic := startTraffic(t, func(key int) error {
		ctx, cancel := context.WithTimeout(t.Context(), 5*time.Second)
		defer cancel()
		_, err := nodes[key%len(nodes)].ExecContext(ctx, "INSERT INTO shop.orders VALUES (?)", key)
		time.Sleep(100 * time.Millisecond) // the hosts need the CPU
		return err
	})
	// The system tables seem old. On n1 the recipe has to upgrade them, and on the other hosts Debian's unit does.
	upgraded := "/var/lib/mysql/" + lab.OnDebian("mysql", "mariadb") + "_upgrade_info"
	l.setUp("printf 10.6.1-MariaDB > " + upgraded)
	l.on(first, "echo '#!/bin/sh' > /etc/mysql/debian-start; chown mysql "+upgraded)
	l.restart(service, unit)
	l.setUp("grep -v ^10.6.1 " + upgraded)
	l.patch(unit)
	wantSameCluster()
	l.setUp("echo >> /usr/bin/mariadb-check") // so that the package's files are others
	l.adoptRecipe(service, "", debs...)
	l.upgradeAdopted(unit)
	wantWords(t, strings.Join(l.onEach("grep -hs 'CREATE TABLE .global_priv' /var/backups/theseus-services/galera/*/mysql.sql || true"), ""), "global_priv")
	l.wantWrites(traffic, "mariadb -Ne 'SELECT id FROM shop.orders'")
	wantNoBan(l)
	l.wantUnknownPeerCounted(l.Hosts[2], service, unit, "only 1 of 3 nodes would be left")
}

// guessPassword is a login from the host's own address. It prints the server's refusal.
const guessPassword = "! mariadb --host $(hostname) --port 13306 --ssl --skip-ssl-verify-server-cert --user shop -pwrong 2>&1"

// wantNoLockOut checks that the client checks do not count towards max_connect_errors, although other unfinished logins do.
func wantNoLockOut(l productionLab, h *lab.Host) {
	const greeting = "timeout 1m head -c 70 < /dev/tcp/$(hostname)/13306 | grep -a "
	l.on(h, "mariadb -e 'SET GLOBAL max_connect_errors = 2'")
	for range 4 {
		wantWords(l.t, l.on(h, "theseus service test galera -o table || true"), "the greeting at "+h.IP+":13306 works")
	}
	l.on(h, greeting+"MariaDB")
	l.awaitOn(h, greeting+"'is blocked'")
	l.on(h, "mariadb -e 'SET GLOBAL max_connect_errors = DEFAULT; FLUSH LOCAL HOSTS'")
}

// wantNoBan checks that fail2ban's filter matches no line of the servers' logs, until a password is guessed.
func wantNoBan(l productionLab) {
	const matches = "journalctl --unit mariadb --output cat > log; fail2ban-regex --raw ./log mysqld-auth | tee /dev/stderr | grep "
	l.setUp(matches + "', 0 matched'; grep 'Aborted connection' log")
	l.setUp(guessPassword)
	l.awaitAll(matches + "', 1 matched'")
}
