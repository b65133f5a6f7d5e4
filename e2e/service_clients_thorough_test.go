//go:build thorough

package e2e

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model/manifest"
)

// deafBuild is a build of a recipe's service that starts and listens, and serves no client.
type deafBuild struct {
	recipe, service string
	packages, setUp string
	env             []string
	client          string // a script that succeeds while the host's instance serves
	deb, spoil      string // the package, and a script for lab.Repository.Rebuild
	lost            string // words of the failure
}

var shopLogin = []string{"CLIENT_USER=shop", "CLIENT_PASSWORD=s3cret"}

const (
	renameSCRAM   = "LC_ALL=C sed -i s/SCRAM-SHA-256/SCRAM-SHA-999/g "
	createShop    = `cd /; until runuser -u postgres -- psql -c "create user shop password 's3cret'"; do sleep 1; done` + "\n"
	selectAsShop  = "PGPASSWORD=s3cret psql -h 127.0.0.1 -U shop postgres -c 'select 1'"
	serveShopPage = "mkdir /srv/www; echo shop > /srv/www/index.html; systemd-run busybox httpd -f -p 127.0.0.1:8081 -h /srv/www\n"
	getShopPage   = "busybox wget -qO- http://127.0.0.1:8080/ | grep -x shop"
)

// addFile returns a script that gives a package a further file.
func addFile(path string, lines ...string) string {
	return "mkdir -p $(dirname " + path + "); printf '%s\\n' '" + strings.Join(lines, "' '") + "' > " + path
}

var deafBuilds = []deafBuild{
	{recipe: "pgbouncer", packages: "postgresql pgbouncer", env: shopLogin,
		setUp: withMajor("systemctl start postgresql@$MAJOR-main\n") + createShop + `echo '"shop" "s3cret"' > /etc/pgbouncer/userlist.txt
			sed -i 's/^auth_type.*/auth_type = scram-sha-256/; /^\[databases\]/a * = host=127.0.0.1' /etc/pgbouncer/pgbouncer.ini
			systemctl start pgbouncer`,
		client: selectAsShop + " -p 6432", deb: "pgbouncer", spoil: renameSCRAM + "usr/sbin/pgbouncer", lost: "SCRAM-SHA-999"},
	{recipe: "postgresql", service: strings.TrimSuffix(withMajor("postgresql-$MAJOR-main"), "-15-main"), packages: "postgresql",
		env: shopLogin, setUp: withMajor("systemctl start postgresql@$MAJOR-main\n") + createShop, client: selectAsShop,
		deb: withMajor("postgresql-$MAJOR"), spoil: renameSCRAM + "usr/lib/postgresql/*/bin/postgres", lost: "SCRAM-SHA-999"},
	{recipe: "patroni", service: withMajor("patroni-$MAJOR-test"), packages: "patroni postgresql python3-etcd etcd-server iproute2",
		env: shopLogin, client: selectAsShop,
		setUp: withMajor("pg_dropcluster $MAJOR main\n"+defaultPatroni+"\nsystemctl start patroni@$MAJOR-test\n") + createShop,
		deb:   withMajor("postgresql-$MAJOR"), spoil: renameSCRAM + "usr/lib/postgresql/*/bin/postgres", lost: "login"},
	{recipe: "etcd", packages: "etcd-server etcd-client", env: []string{"ETCDCTL_USER=root", "ETCDCTL_PASSWORD=s3cret"},
		setUp:  "systemctl start etcd; export ETCDCTL_COMMAND_TIMEOUT=1m; etcdctl user add root:s3cret; etcdctl auth enable",
		client: "etcdctl --dial-timeout 1m --command-timeout 1m --user root:s3cret get key",
		deb:    "etcd-server", spoil: "LC_ALL=C sed -i s/Authenticate/Authenticatf/g usr/bin/etcd", lost: "unknown method Authenticate"},
	{recipe: "redis", packages: "redis-server", setUp: "systemctl start redis-server; redis-cli set key kept",
		client: "redis-cli get key | grep -x kept", deb: "redis-server", lost: "unknown command",
		spoil: `sed -i '/^ExecStart=/s/$/ --rename-command get gone --rename-command set lost/' $(find . -name redis-server.service)`},
	{recipe: "galera", packages: "mariadb-server", env: shopLogin,
		setUp: "(" + defaultGalera + `); systemctl start mariadb
			mariadb -e "create user if not exists shop identified by 's3cret'"`,
		client: "mariadb -h 127.0.0.1 -u shop -ps3cret -e 'select 1'", deb: "mariadb-server",
		spoil: addFile("etc/mysql/mariadb.conf.d/99-new.cnf", "[mariadbd]", "init_connect = nonsense"), lost: "a login with a query"},
	{recipe: "rabbitmq", packages: "rabbitmq-server amqp-tools", env: []string{"CLIENT_USER=guest", "CLIENT_PASSWORD=guest"},
		setUp: "systemctl start rabbitmq-server", client: "amqp-publish -r nobody -b text", deb: "rabbitmq-server",
		spoil: addFile("etc/rabbitmq/conf.d/new.conf", "auth_backends.1 = rabbit_auth_backend_missing"), lost: "a login with a channel"},
	{recipe: "nats", packages: "nats-server", env: shopLogin,
		setUp: `printf '%s\n' 'http: 127.0.0.1:8222' 'authorization {user: shop, password: s3cret}' >> /etc/nats-server.conf
			systemctl start nats-server`,
		client: `exec 3<> /dev/tcp/127.0.0.1/4222; printf 'CONNECT {"user":"shop","pass":"s3cret","verbose":false}\r\nPING\r\n' >&3
			head -n 2 <&3 | grep PONG`,
		deb: "nats-server", spoil: `LC_ALL=C sed -i 's/json:"pass,/json:"pasz,/g' usr/sbin/nats-server`, lost: "the login"},
	{recipe: "zookeeper", packages: "zookeeperd", setUp: generateZooKeeperUnit + "; systemctl start zookeeper",
		client: "/usr/share/zookeeper/bin/zkCli.sh -server 127.0.0.1 ls / | grep -Fx '[zookeeper]'", deb: "zookeeperd",
		spoil: "sed -i '2i export JAVA_TOOL_OPTIONS=\"-Dzookeeper.enforce.auth.enabled=true -Dzookeeper.enforce.auth.schemes=digest\"' " +
			"etc/init.d/zookeeper", lost: "a session with a read"},
	{recipe: "nginx", packages: "nginx busybox-static", env: []string{"BALANCER_SECONDS=0"},
		setUp: serveShopPage + `echo 'server { listen 8080; location / { proxy_pass http://127.0.0.1:8081; }
			location = /ready { if (-f /var/lib/nginx/drained) { return 503; } return 200; } }' > /etc/nginx/sites-enabled/default
			systemctl start nginx`,
		client: getShopPage, deb: "nginx", spoil: `LC_ALL=C sed -i 's| HTTP/1| XTTP/1|g' usr/sbin/nginx`, lost: "400 Bad Request"},
	{recipe: "haproxy", packages: "haproxy busybox-static",
		setUp: serveShopPage + `printf '%s\n' 'listen shop' ' bind :8080' ' server a 127.0.0.1:8081' >> /etc/haproxy/haproxy.cfg
			touch /dev/log; systemctl start haproxy`,
		client: getShopPage, deb: "haproxy", lost: "http://127.0.0.1:8080/",
		spoil: addFile("usr/lib/systemd/system/haproxy.service.d/new.conf", "[Service]", "SystemCallFilter=~connect:EPERM")},
	{recipe: "podman", service: "shop", packages: "podman crun busybox-static", env: []string{"CLIENT_URLS=http://127.0.0.1:8080/version"},
		setUp: strings.NewReplacer("--network host ", "", "'[engine]'", `'netns = "host"' '[engine]'`, "$IP", "127.0.0.1").
			Replace(productionPodman),
		client: "busybox wget -qO- http://127.0.0.1:8080/version", deb: "podman", lost: "connection refused",
		spoil: addFile("etc/containers/containers.conf.d/new.conf", "[containers]", `netns = "none"`, "default_sysctls = []")},
}

// patchDeaf patches n2 first. The patch has the deaf build, and two harmless updates.
const patchDeaf = patchNow + " --no-reboot --health-wait 60s --first n2 --bake 10s --ignore unprotected"

// boot returns two hosts on which the service is registered and serves, and whose repository offers the build.
func (b deafBuild) boot(t *testing.T, theseus lab.Build) productionLab {
	l := installOn(bootHosts(t, theseus, 2), strings.Fields(b.packages+" zlib1g"), nil)
	service := cmp.Or(b.service, b.recipe)
	l.publish(notesDeb("1.0.0", ""))
	l.setUp("dpkg -i /share/apt/notes_*.deb; systemd-tmpfiles --create --prefix /run\n" + b.setUp)
	l.awaitAll(b.client)
	l.writeEnv(service, append([]string{"ALLOW_OUTAGE=yes"}, b.env...)...)
	if b.recipe != "galera" { // the other instances are independent
		l.setUp("echo CLUSTER=$NAME >> /etc/theseus/services/" + service + ".env")
	}
	l.awaitAll("theseus service register --yes " + b.recipe)
	l.setUp("theseus host enable --undo")
	l.awaitHealthy(service)
	t.Log(l.on(l.Hosts[0], "theseus service test -o table "+service+" || true"))
	check(t, l.apt.Rebuild(testContext(t), b.deb, "deaf", b.spoil))
	check(t, l.apt.Rebuild(testContext(t), "zlib1g", "sound", "true")) // most of the services load it
	l.publish(notesDeb("1.1.0", ""))
	return l
}

func TestClients_DeafBuild(t *testing.T) {
	for _, b := range deafBuilds {
		t.Run(b.recipe, func(t *testing.T) {
			l := b.boot(t, v100)
			out := l.theseus(7, patchDeaf)
			wantWords(t, out, "its clients were served before the turn", b.lost, "healthy again")
			if strings.Contains(out, "s3cret") {
				t.Error("the output has the password")
			}
			l.setUp(b.client)
			l.setUp("! dpkg-query --show " + b.deb + " | grep deaf")
			l.wantVersions("notes", onlyOn(l.host("n2"), "1.1.0", "1.0.0"))
			l.wantWithheld(b.deb)
		})
	}
}

// MariaDB exempts a temporary table from read_only, but not from sql_safe_updates.
func TestClients_GaleraWrite(t *testing.T) {
	l := installOn(bootHosts(t, v100, 1), []string{"mariadb-server"}, nil)
	l.setUp(`systemctl start mariadb; mariadb -e "create database shop; create user shop identified by 's3cret';
		grant create temporary tables on shop.* to shop"`)
	for setting, want := range map[string]string{"sql_safe_updates": "passed", "read_only": "unreached"} {
		out := l.on(l.Hosts[0], fmt.Sprintf(`mariadb -e 'set global %s = on'
			%s CLIENT_DATABASE=shop theseus recipe galera clients; mariadb -e 'set global %[1]s = off'`,
			setting, strings.Join(shopLogin, " ")))
		var checks manifest.CheckList
		check(t, json.Unmarshal([]byte(out), &checks))
		writes := func(c manifest.ClientCheck) bool { return c.Step == "a write" && string(c.Result) == want }
		if !slices.ContainsFunc(checks, writes) {
			t.Errorf("with %s, the write is not %s: %s", setting, want, out)
		}
	}
}
