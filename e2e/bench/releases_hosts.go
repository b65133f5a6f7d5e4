package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// app is a service on three hosts: an HAProxy that answers with the version in its tree.
type app struct {
	name  string
	port  int
	files int           // further files in its tree, of appFileSize each
	start time.Duration // added to each start
	// quiet gives it probes that start no program. With many apps, curl would use up the cores that all hosts share.
	quiet bool
	round int // the newest release is 1.0.round
}

const appFileSize = 10 << 10

func (a *app) version(round int) string { return fmt.Sprint("1.0.", round) }

const appConfig = `global
maxconn 100
nbthread 1
frontend app
mode http
bind :%d
timeout client 1m
http-request return status 200 content-type text/plain string %s
`

const appUnit = `[Unit]
StartLimitIntervalSec=0
[Service]
Type=notify
User=nobody
SuccessExitStatus=143
KillMode=mixed
RuntimeDirectory=%[1]s
%[2]s
ExecStart=/opt/%[1]s/haproxy -Ws -f /opt/%[1]s/app.cfg
`

const appManifest = `name: %[1]s
unit: %[1]s.service
files: {/opt/%[1]s: dist}
`

const curlProbes = `running-version: curl -fsS http://127.0.0.1:%[1]d/version
healthy: curl -fsS http://127.0.0.1:%[1]d/health
`

const quietProbes = `running-version: read -r version < /opt/%[1]s/version; echo $version
healthy: test -d /run/%[1]s
`

func (a *app) manifest() []byte {
	text := fmt.Appendf(nil, appManifest, a.name)
	if a.quiet {
		return fmt.Appendf(text, quietProbes, a.name)
	}
	return fmt.Appendf(text, curlProbes, a.port)
}

// unpackPlay gives all hosts the release at once. switchPlay then takes one host at a time, and alone it goes back.
const unpackPlay = `- hosts: all
  gather_facts: false
  tasks:
    - ansible.builtin.file: {path: "/srv/{{ app }}/{{ version }}", state: directory}
    - ansible.builtin.unarchive: {src: "{{ archive }}", dest: "/srv/{{ app }}/{{ version }}"}
`

const switchPlay = `- hosts: all
  serial: 1
  gather_facts: false
  tasks:
    - ansible.builtin.file: {src: "/srv/{{ app }}/{{ version }}", dest: "/opt/{{ app }}", state: link}
    - ansible.builtin.systemd: {name: "{{ app }}", state: restarted}
    - ansible.builtin.uri: {url: "http://127.0.0.1:{{ port }}/health", use_proxy: false}
      register: health
      until: health.status == 200
      retries: 60
      delay: 1
`

// appHosts are the hosts of one side of a comparison: Theseus's if they have a password, else the playbook's.
type appHosts struct {
	*lab.Network
	bench    *bench
	dir      string
	password string
}

// withBothSides runs do on two new sets of hosts.
func (b *bench) withBothSides(ctx context.Context, do func(ours, theirs *appHosts) error) error {
	if _, err := exec.LookPath("ansible-playbook"); err != nil || os.Geteuid() != 0 {
		return errors.New("it needs root, mmdebstrap and ansible-playbook: run `make bench` as root on Debian")
	}
	return b.withAppHosts(ctx, func(ours *appHosts) error {
		return b.withShopRoot(ctx, members, func(dir string, n *lab.Network) error {
			err := errors.Join(connectAnsible(dir, n), os.WriteFile(dir+"/unpack.yml", []byte(unpackPlay), 0o644),
				os.WriteFile(dir+"/switch.yml", []byte(switchPlay), 0o644))
			if err != nil {
				return err
			}
			return do(ours, &appHosts{Network: n, bench: b, dir: dir})
		})
	})
}

// withAppHosts runs do on new hosts with Theseus.
func (b *bench) withAppHosts(ctx context.Context, do func(*appHosts) error) error {
	return b.withShopRoot(ctx, members, func(dir string, n *lab.Network) error {
		password, err := n.SetUpTheseus(ctx, b.old)
		if err != nil {
			return err
		}
		if _, err := n.Hosts[0].Run(ctx, "cp packages.key /share"); err != nil {
			return err
		}
		return do(&appHosts{Network: n, bench: b, dir: dir, password: password})
	})
}

func (h *appHosts) source(a *app) string { return filepath.Join(h.Shared, a.name) }

// writeRelease writes the tree of the newest release. Each release after the first changes every twentieth file.
func (h *appHosts) writeRelease(a *app) error {
	dist := h.source(a) + "/dist"
	first, step := 0, 1
	if a.round > 0 {
		first, step = a.round, 20
	}
	for i := first; i < a.files; i += step {
		dir := fmt.Sprint(dist, "/", i/1000, "/", i/20)
		text, err := sourceText(i+a.round*a.files, appFileSize)
		if err := errors.Join(err, os.MkdirAll(dir, 0o755), os.WriteFile(fmt.Sprint(dir, "/", i, ".txt"), text, 0o644)); err != nil {
			return err
		}
	}
	return errors.Join(os.WriteFile(dist+"/version", []byte(a.version(a.round)+"\n"), 0o644),
		os.WriteFile(dist+"/app.cfg", fmt.Appendf(nil, appConfig, a.port, a.version(a.round)), 0o644))
}

// build makes the file of the newest release: a signed package, or a tar.gz for the playbook.
func (h *appHosts) build(ctx context.Context, a *app) error {
	if err := h.writeRelease(a); err != nil {
		return err
	}
	line := []string{"tar", "-czf", "release.tar.gz", "-C", "dist", "."}
	if h.password != "" {
		line = []string{h.bench.old + "/theseus", "package", "build", "app.yaml", "--version", a.version(a.round),
			"--key", h.Shared + "/packages.key", "-o", "release.zip"}
	}
	err := errors.Join(os.RemoveAll(h.source(a)+"/release.zip"), os.WriteFile(h.source(a)+"/app.yaml", a.manifest(), 0o644))
	if err != nil {
		return err
	}
	_, err = lab.Output(ctx, h.source(a), nil, line[0], line[1:]...)
	return err
}

// start runs release 1.0.0 on every host.
func (h *appHosts) start(ctx context.Context, a *app) error {
	if _, err := h.Hosts[0].Run(ctx, "install -D /usr/sbin/haproxy /share/"+a.name+"/dist/haproxy"); err != nil {
		return err
	}
	delay := ""
	if a.start > 0 {
		delay = fmt.Sprint("ExecStartPre=/bin/sleep ", a.start.Seconds())
	}
	if err := errors.Join(h.build(ctx, a), os.WriteFile(h.source(a)+"/unit", fmt.Appendf(nil, appUnit, a.name, delay), 0o644)); err != nil {
		return err
	}
	const start = "cp /share/$A/unit /etc/systemd/system/$A.service; systemctl start $A"
	if h.password == "" {
		return h.Each(ctx, "A="+a.name+"; mkdir /srv/$A; cp -r /share/$A/dist /srv/$A/1.0.0; ln -s /srv/$A/1.0.0 /opt/$A; "+start)
	}
	return h.Each(ctx, "A="+a.name+"; cp -r /share/$A/dist /opt/$A; "+start+"; theseus service adopt /share/$A/release.zip --yes")
}

// install starts the apps. On Theseus's side it then waits until the members have reported the last one.
func (h *appHosts) install(ctx context.Context, apps ...*app) error {
	for _, a := range apps {
		if err := h.start(ctx, a); err != nil {
			return err
		}
	}
	if h.password == "" {
		return nil
	}
	api, err := h.API(h.password)
	if err != nil {
		return err
	}
	return api.AwaitHealthy(ctx, apps[len(apps)-1].name)
}

// ship takes every host to the newest release, which build has made.
func (h *appHosts) ship(ctx context.Context, a *app) error {
	if h.password == "" {
		return h.play(ctx, a, a.round, "unpack.yml", "switch.yml")
	}
	return h.upgrade(ctx, h.source(a)+"/release.zip")
}

// goBack takes every host to the release before the newest.
func (h *appHosts) goBack(ctx context.Context, a *app) error {
	if h.password == "" {
		return h.play(ctx, a, a.round-1, "switch.yml")
	}
	return h.upgrade(ctx, "rollback", a.name, "--to", a.version(a.round-1))
}

func (h *appHosts) upgrade(ctx context.Context, args ...string) error {
	args = slices.Concat([]string{"system", "upgrade"}, args, []string{"--probation", "0s", "--soak", "0s"})
	began := time.Now()
	if err := runCommand(h.CLI(ctx, h.Hosts[0], h.password, args...)); err != nil || !*transcripts {
		return err
	}
	fmt.Fprintln(h.bench, began.UTC().Format(time.RFC3339Nano), "until", time.Now().UTC().Format(time.RFC3339Nano), args)
	api, err := h.API(h.password)
	if err == nil {
		_, err = h.bench.transcript(ctx, api)
	}
	return err
}

func (h *appHosts) play(ctx context.Context, a *app, round int, plays ...string) error {
	variables := fmt.Sprintf("app=%s port=%d version=%s archive=%s/release.tar.gz", a.name, a.port, a.version(round), h.source(a))
	inventory := strings.ReplaceAll(strings.Join(h.Addresses(""), ","), ":", "")
	cmd := exec.CommandContext(ctx, "ansible-playbook", append([]string{"-i", inventory, "-e", variables}, plays...)...)
	cmd.Dir, cmd.Env = h.dir, ansibleEnv(h.dir)
	return runCommand(cmd)
}

// checkRuns fails unless every host answers with a release.
func (h *appHosts) checkRuns(ctx context.Context, a *app, round int) error {
	return h.Each(ctx, fmt.Sprintf("curl -fsS http://127.0.0.1:%d/version | grep -xF %s", a.port, a.version(round)))
}

// peakMemory runs do, and returns the highest sum of the memory of the first host's daemon and root helper, in MiB.
func (h *appHosts) peakMemory(ctx context.Context, do func() error) (float64, error) {
	const sample = `rm -f /run/measured; peak=0
while [ ! -e /run/measured ]; do
	sum=0
	for pid in $(cat /sys/fs/cgroup/system.slice/{theseusd,theseus-service-helper}.service/cgroup.procs 2>/dev/null); do
		while read -r key kib _; do [ "$key" != RssAnon: ] || sum=$((sum + kib)); done 2>/dev/null </proc/$pid/status || true
	done
	[ $sum -lt $peak ] || peak=$sum
	sleep 0.2
done
echo $peak`
	var out string
	sampled := make(chan error, 1)
	go func() {
		var err error
		out, err = h.Hosts[0].Run(ctx, sample)
		sampled <- err
	}()
	err := do()
	_, stopErr := h.Hosts[0].Run(ctx, "touch /run/measured")
	if err := errors.Join(err, stopErr, <-sampled); err != nil {
		return 0, err
	}
	kib, err := strconv.ParseFloat(out, 64)
	return kib / 1024, err
}
