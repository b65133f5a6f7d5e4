//go:build thorough

package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// fleet is three systemd machines, n1 to n3, with Debian's packages of a service and the deb of
// Theseus. They share this machine's network, so each test has a subnet of the loopback device.
type fleet struct {
	t      *testing.T
	subnet string // such as 127.28.3
	hosts  []fleetHost
}

type fleetHost struct {
	operator
	name, ip string
}

// fleetFunctions are the shell functions of a fleet's scripts.
//
// without_start installs packages. units registers installed units with systemd until the next reboot.
// watch logs each stop and start of a unit, so that even a short outage is seen. At each stop it also runs
// its second argument, and logs whether the instance is the leader.
const fleetFunctions = `
units() {
	for unit; do cp -r /lib/systemd/system/$unit* /run/units; done
	systemctl daemon-reload
}
watch() {
	printf '#!/bin/sh\nled=0; [ $1 != stop ] || ! %s || led=1\necho "$(date +%%s%%N) %s $1 $led" >> %s\n' "$2" $NAME "$PWD/$1.events" > $1.event
	chmod +x $1.event; mkdir -p /run/units/$1.service.d
	{
		printf '[Service]\nExecStartPost=+%s ready\nExecStopPost=+%s exited\nExecStop=\nExecStop=+%s stop\n' "$PWD/$1.event"{,,}
		systemctl cat $1 | grep ^ExecStop= || true
	} > events.conf
	mv events.conf /run/units/$1.service.d; systemctl daemon-reload
}
without_start() {
	printf '#!/bin/sh\nexit 101\n' > /usr/sbin/policy-rc.d; chmod +x /usr/sbin/policy-rc.d
	DEBIAN_FRONTEND=noninteractive sh -c "$1" > install.log 2>&1 || { cat install.log; exit 1; }
	rm /usr/sbin/policy-rc.d
}
await() { until eval "$1" > /dev/null 2>&1; do sleep 0.1; done; }
login() { export THESEUS_ENDPOINT=https://$IP:8092 THESEUS_CA_CERT=/var/lib/theseus/tls/ca.pem THESEUS_KEY="admin:$(cat /var/lib/theseus/admin-password)"; }
`

const fleetInstall = `
rm -f /var/lib/man-db/auto-update; without_start 'dpkg --install installed/*.deb || apt-get install -y --no-install-recommends --fix-broken'
mkdir -p /etc/theseus/services; install -m 644 release.key.pub /etc/theseus/release.pub
printf '%s\n' "name: $NAME" "listen: $IP:8092" "advertise: $IP" 'trusted-key: [/etc/theseus/release.pub]' > /etc/theseus/config.yaml
units theseus`

// debianPackages holds the oldest and the newest available build of some Debian packages.
type debianPackages struct {
	oldest, newest []string // files
	from, to       string   // the upstream versions of the first package
}

func fromDebian(t *testing.T, names ...string) (p debianPackages) {
	oldest, newest, err := lab.DebianBuilds(testContext(t), names...)
	check(t, err)
	t.Logf("Debian offers %s to %s", oldest, newest)
	fetch := func(offer []string) (files []string, version string) {
		dir := t.TempDir()
		must[string](t)(lab.Output(testContext(t), dir, os.Environ(), "apt-get", append([]string{"download"}, offer...)...))
		version = offer[0][strings.LastIndexAny(offer[0], "=:")+1 : strings.LastIndex(offer[0], "-")]
		return must[[]string](t)(filepath.Glob(filepath.Join(dir, "*.deb"))), version
	}
	p.oldest, p.from = fetch(oldest)
	p.newest, p.to = fetch(newest)
	return p
}

// fromCondaForge installs packages of conda-forge and returns the directory of their programs.
func fromCondaForge(t *testing.T, specs ...string) string {
	if _, err := exec.LookPath("micromamba"); err != nil {
		t.Fatalf("this test takes %s from conda-forge: install micromamba, and put it on the PATH", specs)
	}
	dir := filepath.Join(t.TempDir(), "env")
	args := append([]string{"create", "-y", "-p", dir, "-c", "conda-forge"}, specs...)
	must[string](t)(lab.Output(testContext(t), "/", os.Environ(), "micromamba", args...))
	return filepath.Join(dir, "bin")
}

// bootFleet boots the machines and installs debs and Theseus on each.
func bootFleet(t *testing.T, subnet string, debs []string) *fleet {
	const helper = "theseus-service-helper.service" // the deb's script needs the unit to be loaded
	f := &fleet{t: t, subnet: subnet}
	debs = append(slices.Clone(debs), filepath.Join(shipped(t, "1.4.0"), "theseus_1.4.0-1_amd64.deb"))
	for i := 1; i <= 3; i++ {
		dir := directoryOf(t, nil)
		check(t, os.Chmod(dir, 0o755))
		m, err := lab.BootSystemd(testContext(t), t.TempDir(), dir, map[string]string{helper: shippedFile(t, "deploy/package/"+helper)})
		check(t, err)
		t.Cleanup(func() { check(t, m.Halt(context.Background())) })
		h := fleetHost{operator{t, m, dir}, fmt.Sprint("n", i), fmt.Sprint(subnet, ".", i)}
		check(t, os.WriteFile(filepath.Join(dir, "functions"), fmt.Appendf(nil, "NAME=%s IP=%s NET=%s%s", h.name, h.ip, subnet, fleetFunctions), 0o644))
		h.give("installed", debs...)
		h.run(fleetInstall)
		f.hosts = append(f.hosts, h)
	}
	return f
}

func (h fleetHost) run(script string) string {
	h.t.Helper()
	return h.types(". ./functions; " + script)
}

// give copies files into a directory below the one in which the host's scripts run.
func (h fleetHost) give(dir string, files ...string) {
	check(h.t, os.MkdirAll(filepath.Join(h.dir, dir), 0o755))
	for _, file := range files {
		check(h.t, lab.CopyFile(file, filepath.Join(h.dir, dir, filepath.Base(file))))
	}
}

func (f *fleet) each(script string) (outputs []string) {
	f.t.Helper()
	for _, h := range f.hosts {
		outputs = append(outputs, h.run(script))
	}
	return outputs
}

// want checks that a script prints the same text on every host.
func (f *fleet) want(script, text string) {
	f.t.Helper()
	if got := f.each(script); !slices.Equal(got, []string{text, text, text}) {
		f.t.Fatalf("%s prints %q, want %q on each host", script, got, text)
	}
}

// admin runs a script on n1, logged in, and checks that its output has each text of want.
func (f *fleet) admin(script string, want ...string) string {
	f.t.Helper()
	out := f.hosts[0].run("login; " + script)
	for _, part := range want {
		if !strings.Contains(out, part) {
			f.t.Fatalf("%s: the output lacks %q", script, part)
		}
	}
	return out
}

// timed runs a CLI command like the admin method, and logs how long it took.
func (f *fleet) timed(script string) {
	f.t.Helper()
	began := time.Now()
	f.admin(script + " -o table")
	f.t.Logf("measured: %s took %s", script, time.Since(began).Round(100*time.Millisecond))
}

func mainPID(unit string) string { return "systemctl show " + unit + " --property MainPID --value" }

// runningSum returns a script that prints the SHA-256 of the program that a unit runs.
func runningSum(unit string) string { return "sha256sum < /proc/$(" + mainPID(unit) + ")/exe" }

// packagedSum returns the SHA-256 of a file in one of the debs that adopt was given.
func (f *fleet) packagedSum(deb, path string) string {
	return f.hosts[0].run("dpkg --fsys-tarfile " + deb + "_*.deb | tar -xO ." + path + " | sha256sum")
}

// adopt forms a Theseus cluster, builds service.zip, and adopts the service on every host. The package is
// built from the files in sources and from a recipe, changed by the sed script in edit. The units must not
// restart.
func (f *fleet) adopt(recipe, edit string, sources []string, units ...string) {
	pid := mainPID(strings.Join(units, " "))
	before, first := f.each(pid), f.hosts[0]
	first.give(".", sources...)
	check(f.t, lab.CopyFile(key(f.t, "release"), filepath.Join(first.dir, "release.key")))
	check(f.t, os.WriteFile(filepath.Join(first.dir, "edit.sed"), []byte(edit), 0o644))
	first.run("systemctl start theseusd; login; theseus system ha join-token > join-token")
	first.run("theseus service init " + recipe + "; sed -i -f edit.sed " + recipe + ".yaml; theseus package build " + recipe + ".yaml --key release.key -o service.zip")
	for _, h := range f.hosts[1:] {
		h.give(".", filepath.Join(first.dir, "join-token"), filepath.Join(first.dir, "service.zip"))
		h.run(`install -m 400 -o theseus join-token /etc/theseus
			printf '%s\n' "join: https://$NET.1:8092" 'join-token-file: /etc/theseus/join-token' >> /etc/theseus/config.yaml
			systemctl start theseusd`)
	}
	f.each("theseus service adopt service.zip --trusted-key release.key.pub --yes")
	if now := f.each(pid); !slices.Equal(now, before) {
		f.t.Fatalf("adoption restarted the service: processes %q, before %q", now, before)
	}
	f.admin(`await '[ "$(theseus service show ` + recipe + ` -o json | grep -ci "\"healthy\": true")" = 3 ]'; theseus service list -o table`)
}

// setVersion returns the sed script that sets the version, as every recipe's comment tells the user to do.
func setVersion(version string) string { return "s/^version: .*/version: " + version + "/\n" }

// turns checks that no two instances of a watched unit were down at once, and clears its events.
// It returns the hosts in the order of their stops, and for each stop 1 if the instance led, else 0.
func (f *fleet) turns(unit string) (order []string, led string) {
	f.t.Helper()
	events := strings.Split(strings.Join(f.each("touch "+unit+".events; cat "+unit+".events; rm "+unit+".events"), "\n"), "\n")
	slices.Sort(events)
	down := map[string]bool{}
	for _, event := range slices.DeleteFunc(events, func(s string) bool { return s == "" }) {
		fields := strings.Fields(event)
		name, kind := fields[1], fields[2]
		if down[name] = true; kind == "ready" {
			delete(down, name)
		}
		if len(down) > 1 {
			f.t.Errorf("two instances of %s were down at %q", unit, event)
		}
		if kind == "stop" {
			order, led = append(order, name), led+fields[3]
		}
	}
	return order, led
}

// wantTurns checks the stops of a unit against led, which has one digit per stop: 1 if the stopped instance
// was the leader, else 0. No host may stop twice.
func (f *fleet) wantTurns(unit, led string) (order []string) {
	f.t.Helper()
	order, got := f.turns(unit)
	if got != led || len(slices.Compact(slices.Sorted(slices.Values(order)))) != len(led) {
		f.t.Fatalf("%s stopped on %q, which led as in %s; want each host once, as in %s", unit, order, got, led)
	}
	return order
}

// status waits until the upgrade's status satisfies the predicate, or the upgrade has failed.
func (f *fleet) status(fits func(lab.Status) bool) lab.Status {
	f.t.Helper()
	var profile struct{ Params lab.Status }
	s, h := &profile.Params, f.hosts[0]
	err := lab.Until(testContext(f.t), "the upgrade", func() (bool, error) {
		out, err := h.m.Output(testContext(f.t), "bash", "-c", ". "+h.dir+`/functions; login
			curl -fsS --noproxy '*' --cacert $THESEUS_CA_CERT -u "$THESEUS_KEY" "$THESEUS_ENDPOINT`+lab.StatusPath+`?consistent=true"`)
		if *s = (lab.Status{}); err == nil {
			err = json.Unmarshal([]byte(out), &profile)
		}
		return s.Status == "failed" || fits(*s), err
	})
	f.admin("theseus system upgrade status -o table")
	check(f.t, err)
	return *s
}

// atPoint starts the staged upgrade, and waits for its soak before the point of no return.
func (f *fleet) atPoint() {
	f.t.Helper()
	f.admin("theseus system upgrade start --probation 1s --soak 1h -o table")
	s := f.status(func(s lab.Status) bool {
		return s.Outcome != "" || s.WaitingFor != nil && strings.Contains(s.WaitingFor.What, "before the point of no return")
	})
	if s.Status != "working" || !s.RollbackPossible {
		f.t.Fatalf("no soak before the point of no return: %+v", s)
	}
}

// takeStep ends the soak before the point of no return, and waits for the end of the upgrade.
func (f *fleet) takeStep() {
	f.t.Helper()
	began := time.Now()
	f.admin("theseus system upgrade complete -o table")
	endsAs(f.t, f.status(func(s lab.Status) bool { return s.Completed }), model.OutcomeCompleted)
	f.t.Logf("measured: the one-way step took %s", time.Since(began).Round(100*time.Millisecond))
}

// wantRollbackRefused checks that a rollback is refused with a reason and the last backup's path.
func (f *fleet) wantRollbackRefused(service, reason string) {
	f.t.Helper()
	backups := strings.Fields(strings.Join(f.each("ls -d /var/backups/theseus-services/"+service+"/* 2>/dev/null || true"), " "))
	f.admin("if theseus system upgrade rollback; then exit 1; fi", reason, slices.Max(backups))
}

// startTraffic starts a client that runs until the end of the test at the latest.
func startTraffic(t *testing.T, send func(key int) error) *lab.Traffic {
	c := lab.StartTraffic(testContext(t), send)
	t.Cleanup(c.Stop)
	return c
}

func endTraffic(t *testing.T, c *lab.Traffic) {
	t.Helper()
	c.Stop()
	t.Logf("measured: %d requests acknowledged, %d failed, longest stall %s", len(c.Acknowledged), c.Failed, c.Stall.Round(time.Millisecond))
	if len(c.Acknowledged) == 0 {
		t.Fatal("no request was acknowledged")
	}
}

// wantWrites stops the traffic, and checks that the script given as list prints every acknowledged key on
// each host.
func (f *fleet) wantWrites(c *lab.Traffic, list string) {
	f.t.Helper()
	endTraffic(f.t, c)
	for _, h := range f.hosts {
		h.run("{ " + list + "; } > keys")
		if lost := c.Lost(string(must[[]byte](f.t)(os.ReadFile(filepath.Join(h.dir, "keys"))))); len(lost) > 0 {
			f.t.Fatalf("%s lost the acknowledged writes %q", h.name, lost)
		}
	}
}

// addresses returns the address of a port on each host.
func (f *fleet) addresses(port string) (all []string) {
	for _, h := range f.hosts {
		all = append(all, h.ip+":"+port)
	}
	return all
}
