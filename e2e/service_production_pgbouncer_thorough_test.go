//go:build thorough

package e2e

import (
	"strings"
	"testing"
)

// productionPgbouncer leads to the host's own server, and takes clients only with a certificate and a password. It has
// no Unix socket. Each stop notes the role of that server.
const productionPgbouncer = `cd /etc/pgbouncer; echo '"shop" "S3cret-shop"' > userlist.txt
cat > pgbouncer.ini <<END
[databases]
* = host=$IP port=5544
[pgbouncer]
%include /etc/pgbouncer/clients.ini
logfile = /var/log/postgresql/pgbouncer.log
pool_mode = transaction
server_tls_sslmode = require
END
cat > clients.ini <<END
listen_addr = $IP
listen_port = 6544
unix_socket_dir =
auth_type = scram-sha-256
auth_file = /etc/pgbouncer/userlist.txt
client_tls_sslmode = verify-full
client_tls_ca_file = /etc/pki/ca.pem
client_tls_cert_file = /etc/pki/host.pem
client_tls_key_file = /etc/pki/host.key
END
install /dev/stdin note-role <<'END'
#!/bin/sh
` + productionPsql + `'select pg_is_in_recovery()' >> /share/standby-at-stop
END
printf '[Service]\nExecStop=+-/etc/pgbouncer/note-role\n' | install -Dm 644 /dev/stdin /etc/systemd/system/pgbouncer.service.d/lab.conf
systemctl daemon-reload; systemctl start pgbouncer`

func TestProduction_Pgbouncer(t *testing.T) {
	t.Parallel()
	const service, test = "pgbouncer", "theseus service test pgbouncer -o table"
	l := newProductionLab(t, []string{"patroni", "python3-etcd", "etcd-server", "curl", withMajor("postgresql-$MAJOR")}, []string{service})
	first := l.Hosts[0]
	l.startPatroni()
	l.setUp(productionPgbouncer)
	l.register(service, "patroni-orders")
	wantWords(t, l.on(first, test+"; cat /etc/theseus/services/pgbouncer.yaml"),
		"PGPORT=6544 from /etc/pgbouncer/clients.ini", "patroni-orders]")
	l.setUp("if grep -E ' C-0x|FATAL' /var/log/postgresql/pgbouncer.log; then exit 1; fi")

	l.restart(service, service)
	before := l.starts(service)
	l.setUp("cp -a /usr/sbin/pgbouncer new; mv new /usr/sbin/pgbouncer") // a patch restarts a service that runs a replaced file
	l.theseus(0, patchNow)
	l.wantRestarted(service, before)
	if got := strings.Fields(l.on(first, "cat /share/standby-at-stop")); strings.Join(got, "") != "tttttt" {
		t.Errorf("pgbouncer must stop only beside a standby, but pg_is_in_recovery() was %q", got)
	}
	traffic := l.writeRows()
	l.patchLibraries(service)
	l.wantWrites(traffic, productionPsql+"'table load'")
	l.setUp(`export PGSSLCERT=/share/pki/client.pem PGSSLKEY=/share/pki/client.key
		psql -Xw -c 'table load' "host=$IP port=6544 user=shop password=S3cret-shop dbname=postgres"`)

	for _, file := range []string{"/etc/pki/host.key", "/etc/pgbouncer/userlist.txt"} {
		wantWords(t, l.on(first, "mv "+file+" aside; "+test+" || mv aside "+file), "would not serve after a restart")
	}
	wantWords(t, l.on(first, "systemctl kill --signal STOP pgbouncer; ! "+test), "ask pgbouncer")
}

// In its default mode pgbouncer does not stop while a client is connected.
func TestProduction_PgbouncerSessions(t *testing.T) {
	t.Parallel()
	const psql = "psql -XAtw postgres://postgres:S3cret@localhost:6432 "
	l := installOn(bootHosts(t, v100, 1), []string{"postgresql", "pgbouncer"}, nil)
	l.setUp(withMajor(`systemd-tmpfiles --create --prefix /run; cd /etc/pgbouncer
		sed -i '/^.databases/a * = port=5432' pgbouncer.ini; echo '"postgres" "S3cret"' > userlist.txt
		systemctl start postgresql@$MAJOR-main pgbouncer`))
	l.register("pgbouncer")

	// The transaction ends only once the stop refuses new clients, and its session never.
	l.setUp("systemd-run " + psql + `-c begin -c 'create table kept ()' \
		-c '\! touch /share/begun; while ` + psql + `-c ""; do sleep 1; done' -c commit -c '\! sleep infinity'`)
	l.awaitAll("test -e /share/begun")
	l.restart("pgbouncer", "pgbouncer")
	l.setUp(psql + "-c 'table kept'")

	l.theseus(0, "host maintenance enter n1 --reason test --wait 10m")
	l.setUp(psql + "-c 'table kept'")
	l.theseus(0, "host maintenance exit n1")
	l.setUp(psql + "-c 'table kept'")

	l.setUp("echo stats_users = postgres >> /etc/pgbouncer/pgbouncer.ini; systemctl restart pgbouncer")
	l.writeEnv("pgbouncer", "PGUSER=postgres", "PGPASSWORD=S3cret")
	wantWords(t, l.on(l.Hosts[0], "! theseus service test pgbouncer -o table"), "admin access needed")
}
