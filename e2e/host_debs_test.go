package e2e

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The software of a hostLab, and the events by which it shows what was done to it.

// eventScript adds a line to the events of all hosts.
const eventScript = `#!/bin/sh
echo "$(hostname) $1" >> /share/events
`

// gateScript waits while the test keeps the named gate closed.
const gateScript = `#!/bin/sh
[ ! -e /share/gate-$1 ] || event at-$1
while [ -e /share/gate-$1 ]; do sleep 0.2; done
`

const kvUnit = `[Service]
EnvironmentFile=/etc/theseus/services/kv.env
ExecStart=/opt/kv/kv serve
ExecStop=/bin/sh -c 'if /opt/kv/kv leader; then event stop-as-leader; fi; event stop'

[Install]
WantedBy=multi-user.target
`

const kvRegistration = `name: kv
unit: kv.service
user: root
timeout: 5m
healthy: if [ -e /share/behind-$(hostname) ]; then event behind; exit 1; fi; exec /opt/kv/kv healthy
leader: exec /opt/kv/kv leader
safe-to-stop: exec /opt/kv/kv safe-to-stop
hand-over: event hand-over; exec /opt/kv/kv hand-over
drain: event drain; gate drain; exec /opt/kv/kv drain
undrain: gate undrain; /opt/kv/kv undrain && event undrain
`

// needsReboot is a line for a maintainer script.
const needsReboot = "touch /run/reboot-required"

// kvDeb returns a package of the example service. Like Debian's packages, it restarts the service after its
// installation. postinst is a further line for that script.
func kvDeb(t *testing.T, version, fault, postinst string) lab.Deb {
	t.Helper()
	program := must[[]byte](t)(os.ReadFile(must[string](t)(builder.KVProgram(testContext(t)))))
	return lab.Deb{Name: "kv", Version: version, Files: map[string]string{
		"/opt/kv/kv":                         string(program),
		"/opt/kv/release":                    version + " " + fault,
		"/usr/lib/systemd/system/kv.service": kvUnit,
		"/DEBIAN/preinst":                    maintainerScript("gate preinst"),
		"/DEBIAN/postinst":                   maintainerScript("gate postinst", postinst, "systemctl enable kv", "deb-systemd-invoke restart kv.service || true", "event configured"),
	}}
}

// notesDeb returns a package that no service uses.
func notesDeb(version, postinst string) lab.Deb {
	return lab.Deb{Name: "notes", Version: version, Files: map[string]string{
		"/usr/share/notes/version": version,
		"/etc/notes.conf":          "default of " + version + "\n",
		"/DEBIAN/postinst":         maintainerScript(postinst),
	}}
}

func maintainerScript(lines ...string) string {
	return "#!/bin/sh -e\nPATH=$PATH:/usr/local/bin\n" + strings.Join(lines, "\n") + "\n"
}

func (l hostLab) clearEvents() { check(l.t, os.Truncate(l.shared("events"), 0)) }

// events returns the host and the name of each event, oldest first.
func (l hostLab) events() (all [][2]string) {
	for line := range strings.Lines(string(must[[]byte](l.t)(os.ReadFile(l.shared("events"))))) {
		host, name, _ := strings.Cut(strings.TrimSpace(line), " ")
		all = append(all, [2]string{host, name})
	}
	return all
}

// hostsWith returns the host of each event with that name.
func (l hostLab) hostsWith(name string) (hosts []string) {
	for _, e := range l.events() {
		if e[1] == name {
			hosts = append(hosts, e[0])
		}
	}
	return hosts
}

// wantOut checks that no two instances of kv were drained or stopped at once, and that so many were in all.
// It returns their hosts in order.
func (l hostLab) wantOut(count int) (order []*lab.Host) {
	l.t.Helper()
	out := ""
	for _, e := range l.events() {
		switch host, name := e[0], e[1]; {
		case name == "undrain" && host == out:
			out = ""
		case name != "drain" && name != "stop":
		case out != "" && out != host:
			l.t.Fatalf("%s went out while %s was: %q", host, out, l.events())
		default:
			if out = host; !slices.Contains(order, l.host(host)) {
				order = append(order, l.host(host))
			}
		}
	}
	if len(order) != count {
		l.t.Fatalf("%d hosts went out, want %d: %q", len(order), count, l.events())
	}
	return order
}
