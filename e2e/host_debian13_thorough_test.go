//go:build thorough

package e2e

import (
	"context"
	"encoding/base64"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

// debian13Limit is the limit of the whole test, in which three hosts replace all their packages.
const debian13Limit = 90 * time.Minute

// debian13Lab is three stock servers with Debian 12 and a lab.Stack, and a controller for Ansible.
type debian13Lab struct {
	hostLab
	stack *lab.Stack
	ctx   context.Context
	dir   string // the controller's
}

func newDebian13Lab(t *testing.T) debian13Lab {
	t.Helper()
	needs.Root(t)
	ctx, cancel := context.WithTimeout(t.Context(), debian13Limit)
	t.Cleanup(cancel)
	root := must[string](t)(builder.StockRoot(ctx))
	l := debian13Lab{hostLab: bootRoot(t, root, 3).withMembers(v100), ctx: ctx}
	l.dir = must[string](t)(os.MkdirTemp("", "play")) // t.TempDir is too long for the sockets of ssh
	t.Cleanup(func() { os.RemoveAll(l.dir) })
	// The timeouts are long so that a busy machine does not move a leader.
	l.stack = must[*lab.Stack](t)(l.InstallStack(ctx, root, lab.StackOptions{Election: 5 * time.Second, DownAfter: 5 * time.Minute}))
	check(t, l.Each(ctx, `echo 'APT::Periodic::Unattended-Upgrade "0";' > /etc/apt/apt.conf.d/20auto-upgrades
		apt-get update -qq; theseus service register --yes; theseus host enable --undo`))
	check(t, l.OfferDebian13(ctx, l.Hosts[0]))
	for _, name := range []string{"etcd", "nginx", "redis", "redis-sentinel"} {
		l.awaitHealthy(name)
	}
	sources := lab.Debian13Source + "\n" + strings.Replace(lab.Debian13Source, "trixie", "apt", 1)
	check(t, os.WriteFile(filepath.Join(l.dir, "trixie.sources"), []byte(sources), 0o644))
	check(t, os.WriteFile(filepath.Join(l.dir, "inventory"), []byte(l.Inventory()), 0o644))
	return l
}

// play starts the playbook. The returned function waits for it, checks whether it has succeeded, and returns its output.
func (l debian13Lab) play(args ...string) (wait func(succeeds bool) string) {
	l.t.Helper()
	line := append(l.Enter(), "ansible-playbook", "-i", "inventory", filepath.Join(builder.Root(), "deploy/ansible/debian-13.yml"),
		"-e", "debian_13_sources=trixie.sources", "-e", "debian_13_accept_no_undo=true")
	line = append(line, args...)
	cmd := exec.CommandContext(l.ctx, line[0], line[1:]...)
	cmd.Dir = l.dir
	cmd.Env = []string{"HOME=" + l.dir, "PATH=" + l.shared("bin") + ":" + os.Getenv("PATH"), "LC_ALL=C.UTF-8", "ANSIBLE_NOCOLOR=1",
		"THESEUS_ENDPOINT=https://" + strings.Join(l.Addresses("8092"), ",https://"),
		"THESEUS_CA_CERT=" + l.shared("ca.pem"), "THESEUS_KEY=admin:" + l.password}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	var out strings.Builder
	cmd.Stdout = io.MultiWriter(&out, l.t.Output())
	cmd.Stderr = cmd.Stdout
	check(l.t, cmd.Start())
	return func(succeeds bool) string {
		l.t.Helper()
		if err := cmd.Wait(); succeeds != (err == nil) {
			l.t.Fatalf("the playbook has ended with %v", err)
		}
		return out.String()
	}
}

// fingerprints returns a digest of each host's packages, sources and backups.
func (l debian13Lab) fingerprints() []string {
	return l.onEach("{ cat /var/lib/dpkg/status; grep -r '' /etc/apt; ls /var/backups/debian-13 || true; } | sha256sum")
}

// awaitFullUpgrade returns the first host that is in the middle of its full upgrade, which alone installs libssl3t64.
func (l debian13Lab) awaitFullUpgrade(hosts []*lab.Host) (found *lab.Host) {
	l.t.Helper()
	check(l.t, lab.Until(l.ctx, "a host to unpack Debian 13", func() (bool, error) {
		for _, h := range hosts {
			if _, err := h.Run(l.ctx, "grep -q 'unpacked libssl3t64' /var/log/dpkg.log"); err == nil {
				found = h
				return true, nil
			}
		}
		time.Sleep(time.Second) // the hosts need the CPU
		return false, nil
	}))
	return found
}

func TestDebian13_UnderWriters(t *testing.T) {
	t.Parallel()
	if lab.OnDebian(false, true) {
		t.Skip("the hosts have Debian 13 already: set DEBIAN=12 to upgrade them")
	}
	l := newDebian13Lab(t)
	n1, primary, n3 := l.Hosts[0], l.Hosts[1], l.Hosts[2]

	t.Log("RabbitMQ on one host, etcd's authentication, and the updates of the stack are refused before any change")
	must[string](t)(lab.Deb{Name: "rabbitmq-server", Version: "3.10.8"}.Build(l.ctx, l.Shared)) // the playbook goes by the name
	l.on(n3, "dpkg --install /share/rabbitmq-server_*.deb")
	l.on(n1, "etcdctl user add root:secret; etcdctl auth enable")
	before := l.fingerprints()
	wantWords(t, l.play()(false), "There is no undo", "refused (rabbitmq)", "refused (etcd-auth)", "refused (pending)")
	if after := l.fingerprints(); !slices.Equal(before, after) {
		t.Fatalf("the hosts have changed from %q to %q", before, after)
	}
	l.on(n3, "dpkg --purge rabbitmq-server")
	l.on(n1, "etcdctl --user root:secret auth disable")
	l.publish(notesDeb("1.0.0", "")) // this withdraws the updates of the stack
	check(t, l.Each(l.ctx, "apt-get update -qq; apt-get install -qq notes"))
	l.awaitHealthy("etcd")
	l.onEach(`echo 'vm.overcommit_memory = 1' >> /etc/sysctl.conf; echo 'data /dev/vdb /etc/data.key luks,noauto' >> /etc/crypttab
		echo 'APT::Install-Recommends false;' > /etc/apt/apt.conf.d/no-recommends`)

	now := time.Now().UTC()
	l.theseus(0, "blackout set debian --until 1d")
	l.theseus(0, "host schedule "+now.Add(-time.Hour).Format("15:04-")+now.Add(3*time.Hour).Format("15:04 UTC")+" --probation 1s")
	etcd := lab.StartTraffic(l.ctx, lab.EtcdWriter(l.Dial, l.Addresses("2379")))
	t.Cleanup(etcd.Stop)
	redis := lab.StartTraffic(l.ctx, lab.RedisWriter(l.Dial, l.Addresses("26379")))
	t.Cleanup(redis.Stop)

	t.Log("a host loses its power in the full upgrade")
	wait := l.play()
	killed := l.awaitFullUpgrade([]*lab.Host{n1, n3})
	check(t, killed.PowerOff(l.ctx))
	check(t, killed.PowerOn(l.ctx))
	wantWords(t, wait(false), "Hosts to upgrade: "+killed.Name, ", "+primary.Name+".", "was interrupted")
	l.on(killed, "test ! -e /var/backups/debian-13/installed; ! systemctl is-active etcd redis-server")
	check(t, killed.StayLoggedIn(l.ctx)) // sshd is back

	t.Log("the wait for apt has a limit")
	wantWords(t, l.play("-e", "debian_13_install_minutes=0")(false), "the installation still runs after 0 minutes")

	t.Log("the same command finishes that host, and then the others")
	wantWords(t, l.play()(true), "Hosts to upgrade: "+killed.Name, ", "+primary.Name+".")
	endTraffic(t, etcd)
	endTraffic(t, redis)
	check(t, l.stack.AwaitHealthy(l.ctx))
	if lost := must[[]string](t)(l.stack.Lost(l.ctx, etcd, redis)); len(lost) > 0 {
		t.Errorf("these acknowledged writes were lost: %q", lost)
	}
	check(t, l.Each(l.ctx, `grep ^13 /etc/debian_version; test -z "$(dpkg --audit)"; etcd --version | grep ' 3\.5\.'
		redis-server --version | grep v=8; cd /var/backups/debian-13; test -s etcd.db; tar -xOf etc.tar.gz etc/debian_version | grep ^12`))
	l.onEach("/lib/systemd/systemd-sysctl --cat-config | grep ^vm.overcommit_memory; test -e /usr/bin/systemd-cryptsetup; TZ=US/Eastern date | grep E.T")
	wantWords(t, l.theseus(0, "host report"), "Debian 13", "in maintenance: Debian 12 to 13")
	wantWords(t, l.play()(true), "Hosts to upgrade: none")

	t.Log("the schedule goes on")
	l.publish(notesDeb("1.1.0", ""))
	l.theseus(0, "blackout remove debian")
	type entry struct{ Outcome model.Outcome }
	awaitAnswer(l.hostLab, "/api/v3/system/upgrade/history", func(all []entry) bool {
		return len(all) > 0 && all[0].Outcome == model.OutcomeCompleted
	})
	l.wantVersions("notes", everywhere("1.1.0"))
}

// hazards gives a host one case of each further refusal. The script goes by the names of packages.
const hazards = `dpkg --install /share/{dovecot-core,bacula-director,slapd,sg3-utils-udev,agent}_*.deb
echo 'PubkeyAcceptedAlgorithms +ssh-dss' > /etc/ssh/sshd_config.d/old.conf
printf '%s\n' 'data /dev/vdb /etc/data.key plain' 'swap /dev/vdc /dev/urandom plain,swap' 'safe /dev/vdd none plain,cipher=a,hash=b' >> /etc/crypttab
cp /share/weak.asc /etc/apt/trusted.gpg.d; cp /share/strong.gpg /etc/apt/trusted.gpg.d`

// vendorKeys makes one key that is bound with SHA-1, and a current one.
const vendorKeys = `export GNUPGHOME=$(mktemp -d); trap 'gpgconf --kill all; rm -r "$GNUPGHOME"' EXIT; new="gpg --quiet --batch --passphrase= "
$new --cert-digest-algo SHA1 --quick-generate-key weak rsa2048; gpg --armor --export weak > weak.asc
$new --quick-generate-key strong rsa2048; gpg --export strong > strong.gpg`

func TestDebian13_Refusals(t *testing.T) {
	t.Parallel()
	if lab.OnDebian(false, true) {
		t.Skip("the hosts have Debian 13 already: set DEBIAN=12 to upgrade them")
	}
	needs.Root(t)
	ctx := testContext(t)
	l := bootRoot(t, must[string](t)(builder.StockRoot(ctx)), 1)
	h := l.Hosts[0]
	check(t, l.OfferDebian13(ctx, h))
	script := must[[]byte](t)(os.ReadFile(filepath.Join(builder.Root(), "deploy/ansible/roles/debian_13/files/debian-13")))
	check(t, os.WriteFile(l.shared("debian-13"), script, 0o755))
	run := "SOURCES=" + base64.StdEncoding.EncodeToString([]byte(lab.Debian13Source)) + " IGNORE=pending MAY_REMOVE= IN_MAINTENANCE=no /share/debian-13 check"
	if out := l.on(h, run); strings.TrimSpace(out) != "state: ready" {
		t.Fatalf("a stock host is refused: %s", out)
	}

	for _, name := range []string{"dovecot-core", "bacula-director", "slapd", "sg3-utils-udev", "agent"} {
		must[string](t)(lab.Deb{Name: name, Version: "1"}.Build(ctx, l.Shared))
	}
	must[string](t)(lab.Output(ctx, l.Shared, nil, "sh", "-ec", vendorKeys))
	l.on(h, hazards+`
		mkdir /srv/vendor; cd /srv/vendor; dpkg-deb --field /share/agent_*.deb > Packages; echo 'Filename: agent.deb' >> Packages
		echo 'deb [trusted=yes] file:/srv/vendor ./' > /etc/apt/sources.list; rm -f /etc/apt/sources.list.d/*`)
	out := l.on(h, run)
	wantWords(t, out, "(dovecot)", "(bacula)", "(slapd)", "(sg3-utils)", "(dsa)", "(crypttab): data", "(sources): agent would", "weak.asc")
	for _, harmless := range []string{"(crypttab): swap", "(crypttab): safe", "strong.gpg"} {
		if strings.Contains(out, harmless) {
			t.Errorf("%s is refused: %s", harmless, out)
		}
	}
}
