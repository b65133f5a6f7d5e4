//go:build thorough

package e2e

import (
	"cmp"
	"strings"
	"testing"
)

// defaultInstallation is a service as Debian's package sets it up.
type defaultInstallation struct {
	service, unit, packages string
	hosts                   int    // 1 by default
	setUp                   string // only what the package leaves to its user, or the hosts' boot leaves out
	alone                   bool   // safe-to-stop misses other instances
	spoil, spoiled          string // a script after which the next start would fail, and the words of check about it
}

var defaultInstallations = []defaultInstallation{
	{service: "etcd", unit: "etcd", packages: "etcd-server", alone: true},
	{service: "redis", unit: "redis-server", packages: "redis-server", alone: true},
	{service: "redis-sentinel", unit: "redis-sentinel", packages: "redis-server redis-sentinel", setUp: "systemctl start redis-server"},
	{service: "nats", unit: "nats-server", packages: "nats-server", spoil: "echo 'nonsense: 1' >> /etc/nats-server.conf", spoiled: "nonsense"},
	{service: "nginx", unit: "nginx", packages: "nginx", spoil: "echo 'nonsense;' >> /etc/nginx/nginx.conf", spoiled: "nonsense"},
	{service: "haproxy", unit: "haproxy", packages: "haproxy keepalived", setUp: "touch /dev/log",
		spoil: "echo nonsense >> /etc/haproxy/haproxy.cfg", spoiled: "nonsense"},
	{service: "pgbouncer", unit: "pgbouncer", packages: "pgbouncer",
		spoil: "echo pool_mode = nonsense >> /etc/pgbouncer/pgbouncer.ini", spoiled: "nonsense"},
	{service: strings.TrimSuffix(withMajor("postgresql-$MAJOR-main"), "-15-main"), unit: withMajor("postgresql@$MAJOR-main"),
		packages: "postgresql", spoil: "echo local all all nonsense >> /etc/postgresql/*/main/pg_hba.conf", spoiled: "nonsense"},
	{service: withMajor("patroni-$MAJOR-test"), unit: withMajor("patroni@$MAJOR-test"), alone: true,
		packages: "patroni postgresql python3-etcd etcd-server iproute2", setUp: withMajor(defaultPatroni)},
	{service: "rabbitmq", unit: "rabbitmq-server", packages: "rabbitmq-server", alone: true},
	{service: "zookeeper", unit: "zookeeper", packages: "zookeeperd", setUp: generateZooKeeperUnit, alone: true},
	{service: "galera", unit: "mariadb", packages: "mariadb-server", hosts: 2, setUp: defaultGalera, alone: true},
}

const defaultPatroni = `systemctl start etcd; echo 'etcd3: {host: "127.0.0.1:2379"}' > /etc/patroni/dcs.yml
ip route replace default dev eth0; pg_createconfig_patroni $MAJOR test`

// defaultGalera enables the lines of Debian's file that a cluster needs. The first host founds the cluster.
const defaultGalera = `conf=/etc/mysql/mariadb.conf.d/60-galera.cnf
sed -Ei 's/^#(wsrep_(on|cluster)|binlog|default_storage|innodb_autoinc|bind)/\1/; s|gcomm://|&n1,n2|' $conf
echo wsrep_provider = /usr/lib/galera/libgalera_smm.so >> $conf
[ $NAME != n1 ] || { trap 'touch /share/founded' EXIT; galera_new_cluster; exit; }
until [ -e /share/founded ]; do sleep 1; done`

// A container has no default configuration: see TestProduction_Podman.
func TestRecipe_Defaults(t *testing.T) {
	for _, c := range defaultInstallations {
		t.Run(c.service, func(t *testing.T) {
			l := installOn(bootHosts(t, v100, cmp.Or(c.hosts, 1)), strings.Fields(c.packages), nil)
			l.setUp("systemd-tmpfiles --create --prefix /run\n" + c.setUp)
			l.setUp("systemctl start " + c.unit + " || { journalctl --lines 30; exit 1; }")
			l.register(c.service)
			first, test := l.Hosts[0], "theseus service test "+c.service+" -o table"
			if c.alone {
				wantWords(t, l.on(first, "! "+test), "ALLOW_OUTAGE=yes")
				l.writeEnv(c.service, "ALLOW_OUTAGE=yes")
			}
			l.on(first, test+" && "+test)
			l.restart(c.service, c.unit)
			t.Log(l.on(first, test))
			if c.spoil != "" {
				wantWords(t, l.on(first, c.spoil+"; ! "+test), c.spoiled)
			}
		})
	}
}
