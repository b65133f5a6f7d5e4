//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Both builds start and listen. A stranger can see that the first offers no known way to log in. The second computes wrong keys.
func TestPatroni_PgbouncerWithoutLogins(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.PatroniRoot)
	const version = "dpkg-query --show pgbouncer"
	before := l.onEach(version)
	var withheld []string
	for i, c := range []struct{ edit, env string }{
		{"s/SCRAM-SHA-256/SCRAM-SHA-000/g", ""},
		{"s/Client Key/Client Bug/g", "CLIENT_USER=shop\nCLIENT_PASSWORD=" + lab.ShopPassword + "\nCLIENT_DATABASE=postgres"},
	} {
		l.onEach("install -m 600 /dev/stdin /etc/theseus/services/pgbouncer.env <<< '" + c.env + "'")
		suffix := fmt.Sprint("u", i)
		check(t, l.apt.Rebuild(testContext(t), "pgbouncer", suffix, "sed -i '"+c.edit+"' usr/sbin/pgbouncer"))
		check(t, l.apt.Rebuild(testContext(t), "haproxy", suffix, "true"))

		l.withClients(func() { l.theseus(7, patchNow+" --first n2 --bake 1s --health-wait 1m") })

		l.wantAsBefore(version, before)
		for _, h := range l.others(l.host("n2")) {
			l.on(h, "if grep 'upgrade pgbouncer' /var/log/dpkg.log; then exit 1; fi")
		}
		withheld = append(withheld, "pgbouncer")
		l.wantWithheld(withheld...)
	}
}

// comingAndGoing starts a container and bans an address, and ends both, again and again.
const comingAndGoing = `cd /etc/systemd/system
install /dev/stdin /usr/local/bin/guests <<'END'
#!/bin/sh -e
fail2ban-client set sshd banip 203.0.113.9
docker run --rm --publish 127.0.0.1:8081:80 --stop-signal KILL busybox:lab /busybox sleep 20
fail2ban-client set sshd unbanip 203.0.113.9
hostname >> /share/guests
END
printf '[Unit]\nAfter=multi-user.target\n[Service]\nType=oneshot\nExecStart=-/usr/local/bin/guests\n' > guests.service
printf '[Timer]\nOnActiveSec=1\nOnUnitInactiveSec=25\nAccuracySec=1\n[Install]\nWantedBy=timers.target\n' > guests.timer
systemctl enable --quiet --now guests.timer`

// limitedAndReloaded gives each address ten new connections in a second at each of HAProxy's listeners, and reloads HAProxy every second.
const limitedAndReloaded = `sed -i -e '/^global/a max-spread-checks 50ms' \
	-e '/^listen/a stick-table type ip size 1k store conn_rate(1s)' -e '/^listen/a tcp-request connection track-sc0 src' \
	-e '/^listen/a tcp-request connection reject if { sc0_conn_rate gt 10 }' /etc/haproxy/haproxy.cfg
cd /etc/systemd/system; mkdir -p haproxy.service.d
printf '[Service]\nExecReload=/bin/kill -USR2 $MAINPID\n' > haproxy.service.d/reload.conf
printf '[Service]\nExecStart=/bin/sh -c "while sleep 1; do systemctl reload haproxy; done"\n[Install]\nWantedBy=multi-user.target\n' > reloads.service
systemctl daemon-reload; systemctl enable --quiet --now reloads`

func TestPatroni_HarmlessPatches(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.PatroniRoot)
	l.onEach(comingAndGoing)
	l.onEach(limitedAndReloaded)
	l.onEach("echo BALANCER_SECONDS=1 | install -m 600 /dev/stdin /etc/theseus/services/patroni.env") // there are no readers
	first := l.host("n2")
	l.awaitOn(first, "grep n2 /share/guests")
	switchover := func() { check(t, l.stack.Switchover(testContext(t))) }
	rebuild := func() {
		if must[*lab.Host](t)(l.stack.Leader(testContext(t))) == first {
			switchover()
		}
		wantWords(t, l.on(first, lab.Patronictl+"reinit --force --wait orders n2"), "Success")
	}
	for i, c := range []struct {
		name, change string
		inBake       func()
	}{
		{"pgbouncer", "true", switchover},
		{"haproxy", "true", nil},
		{"patroni", "true", rebuild},
		{"keepalived", "true", nil},
		{"pgbouncer", lab.AsksForReboot, nil},
		{"busybox-static", "true", switchover},
		{"docker.io", "true", nil},
		{"python3-psycopg2", "true", nil},
		{"runc", "true", rebuild},
		{"postgresql-common", "true", nil},
	} {
		suffix := fmt.Sprint("u", i)
		check(t, l.apt.Rebuild(testContext(t), c.name, suffix, c.change))
		if c.inBake == nil {
			l.theseus(0, patchNow+" --first n2 --bake 1s")
		} else {
			wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first n2 --bake 70s")...) // a bake checks the host each minute
			l.awaitNewestRun(model.RunBaking)
			c.inBake()
			wait(0)
		}
		l.onEach("dpkg-query --show " + c.name + " | grep " + suffix + "$; curl -sS http://localhost:8080")
		l.wantWithheld()
		check(t, l.stack.AwaitSettled(testContext(t)))
		l.awaitOn(first, "psql -X --command 'select 1' postgres://shop:"+lab.ShopPassword+"@192.0.2.100:5001/postgres")
	}
}

// ownTestExample returns the line for host.yaml in the manual.
func ownTestExample(t *testing.T) string {
	page := string(must[[]byte](t)(os.ReadFile("../docs/clients.md")))
	_, rest, _ := strings.Cut(page, "```yaml\n")
	example, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatal("the page has no example")
	}
	return example
}

// The client checks use Go's TLS, and replication falls back to a plain connection. So only the team's own test sees this fault.
func TestPatroni_LibpqWithoutTLS(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	l.on(must[*lab.Host](t)(l.stack.Leader(testContext(t))), `psql -X --username postgres --command 'create database shop owner shop'
		psql -X --username postgres shop --command 'create table orders (id int primary key); grant select on orders to shop'`)
	l.onEach(`echo '*:*:shop:shop:` + lab.ShopPassword + `' | install -m 600 /dev/stdin /etc/theseus/pgpass
		cat >> /etc/theseus/host.yaml <<'END'` + "\n" + ownTestExample(t) + "END")
	l.awaitOn(l.Hosts[0], "theseus status -o table | (! grep 'healthy command')")
	const version = "dpkg-query --show libpq5"
	before := l.onEach(version)
	check(t, l.apt.Rebuild(testContext(t), "libpq5", "a", `LC_ALL=C sed -i s/SSL_set_ex_data/SSL_get_ex_data/g usr/lib/*/libpq.so.5.*`))

	out := l.theseus(7, patchNow+" --first n2 --bake 1s --health-wait 1m")

	wantWords(t, out, "the healthy command", "healthy again")
	l.wantAsBefore(version, before)
	for _, h := range l.others(l.host("n2")) {
		l.on(h, "if grep 'upgrade libpq5' /var/log/dpkg.log; then exit 1; fi")
	}
}

// rejectWrites is a script of sed. With it HAProxy passes its probe and checks its servers, but passes no writer on.
const rejectWrites = `"/^listen writes/a tcp-request content reject"`

// The sections for PostgreSQL bind only the floating address, until the test follows the advice. All hosts have the same priority for it.
func TestPatroni_DeafHAProxy(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	// Without ExecReload= the package would start a second HAProxy, which lacks the fault.
	l.onEach(addFile("/etc/systemd/system/haproxy.service.d/reload.conf", "[Service]", "ExecReload=/bin/true") + "; systemctl daemon-reload")
	var holder *lab.Host
	for _, h := range l.Hosts {
		if strings.Contains(l.on(h, "ip -o address show eth0"), "/32") {
			holder = h
		}
	}
	standbys := l.others(holder)
	wantWords(t, l.on(standbys[0], "theseus service test haproxy -o table"), "add 'bind 127.0.0.1:5000' to the section 'writes'")
	for _, h := range standbys {
		l.on(h, `sed -i "/^listen writes/a bind 127.0.0.1:5000" /etc/haproxy/haproxy.cfg`)
		l.theseus(0, "service restart haproxy --probation 1s --on "+h.Name) // a turn records which checks work
		l.awaitOn(h, "theseus service test haproxy -o table | grep 'a login at 127.0.0.1:5000 works'")
	}
	check(t, l.apt.Rebuild(testContext(t), "haproxy", "deaf", addFile("usr/lib/systemd/system/haproxy.service.d/new.conf", "[Service]",
		"ExecStartPre=/bin/cp /etc/haproxy/haproxy.cfg /run/deaf.cfg", "ExecStartPre=/bin/sed -i "+rejectWrites+" /run/deaf.cfg",
		"ExecStart=", "ExecStart=/usr/sbin/haproxy -Ws -f /run/deaf.cfg")))
	l.withClients(func() {
		out := l.theseus(7, patchNow+" --bake 1s --health-wait 1m --first "+standbys[0].Name)
		wantWords(t, out, "127.0.0.1:5000", "healthy again")
	})
	l.wantWithheld("haproxy")

	for _, h := range standbys {
		l.on(h, "sed -i "+rejectWrites+" /etc/haproxy/haproxy.cfg; systemctl restart haproxy")
	}
	l.awaitOn(holder, "theseus status -o table | grep 'haproxy.*client checks fail on "+standbys[0].Name+", "+standbys[1].Name+"'")
	wait := l.begin(holder, "host", "maintenance", "enter", holder.Name, "--reason", "test", "--wait", "20m")
	l.awaitOn(holder, "theseus status -o json | grep 'still entering.* keeps the virtual address'")
	check(t, l.stack.Query(testContext(t), lab.WritePort, "select 1"))
	l.onEach("systemctl is-active keepalived")
	l.theseus(0, "host maintenance exit "+holder.Name)
	wait(6)
}

// Patroni starts PostgreSQL again, so systemd sees no death.
func TestPatroni_CrashesInBake(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	first := l.host("n2")
	check(t, l.apt.Rebuild(testContext(t), "haproxy", "a", "true"))
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first n2 --bake 1h")...)
	l.awaitNewestRun(model.RunBaking)
	wantWords(t, l.on(first, "theseus service test haproxy -o table"), "a login at 192.0.2.100:5000 works")
	const counted = "find /var/lib/theseus* -name clients-patroni.json | xargs grep '\"count\"'"
	const crash = "kill -KILL $(head -1 /var/lib/postgresql/orders/postmaster.pid)"
	for _, harmless := range []string{"reinit --force --wait orders n2", "restart --force orders n2", "switchover --force --candidate n2"} {
		l.on(first, lab.Patronictl+harmless)
		check(t, l.stack.AwaitSettled(testContext(t)))
	}
	l.on(first, "sleep 70; ! "+counted) // a bake checks the host each minute
	l.on(first, crash)
	l.awaitOn(first, counted)
	l.on(first, crash)
	wantWords(t, wait(1), "has crashed 2 times")
}

func TestPatroni_Paused(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	l.onEach("printf '%s\\n' BALANCER_SECONDS=1 ALLOW_OUTAGE=yes | install -m 600 /dev/stdin /etc/theseus/services/patroni.env")
	l.on(l.Hosts[0], lab.Patronictl+"pause --wait")
	wantWords(t, l.theseus(6, "service restart patroni --on n2"), "the cluster is paused")
	l.theseus(0, "service restart pgbouncer --on n2 --probation 1s")
}

// No step races with HAProxy's checks: n1 has no readers when it stops, since it has led, and it serves on in its maintenance.
func TestPatroni_ClientsAreServed(t *testing.T) {
	t.Parallel()
	l := newPatroniLab(t, builder.SmallPatroniRoot)
	h, boots := l.Hosts[0], l.boots()
	l.on(h, "cp /etc/patroni/orders.yml .; echo BALANCER_SECONDS=1 | install -m 600 /dev/stdin /etc/theseus/services/patroni.env")
	check(t, l.apt.Rebuild(testContext(t), "pgbouncer", "a", lab.AsksForReboot))

	r := l.withClients(func() {
		l.theseus(0, patchNow+" --on n1")
		check(t, l.stack.AwaitSettled(testContext(t)))
		l.theseus(0, "host maintenance enter n1 --reason test --wait 10m")
		l.wantReads()
		l.awaitOn(h, "curl -fsS 'http://n3:7000/;csv' | grep ^reads,n1,.*,DOWN,")
		l.theseus(0, "host maintenance exit n1")
	})

	if len(r.Cut) > 0 {
		t.Errorf("new read connections were cut: %q", r.Cut)
	}
	l.wantReboots(boots, h)
	l.on(h, "diff orders.yml /etc/patroni")
}
