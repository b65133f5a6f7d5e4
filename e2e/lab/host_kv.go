package lab

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
)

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

const kvInstall = `echo '` + RepositorySource + `' > /etc/apt/sources.list
mkdir -p /etc/theseus/services
printf '%s\n' "KV_ADDRESS=$IP:7001" "KV_PEERS=$PEERS" > /etc/theseus/services/kv.env
apt-get update -qq; apt-get install -y -qq kv notes`

// NeedsReboot is a line for a maintainer script that makes the host ask for a reboot.
const NeedsReboot = "touch /run/reboot-required"

// KVDeb returns a package of the example service. Like Debian's packages, it restarts the service after its
// installation. postinst is an extra line for its postinst script.
func (b *Builder) KVDeb(ctx context.Context, version, fault, postinst string) (Deb, error) {
	path, err := b.KVProgram(ctx)
	if err != nil {
		return Deb{}, err
	}
	program, err := os.ReadFile(path)
	return Deb{Name: "kv", Version: version, Files: map[string]string{
		"/opt/kv/kv":                         string(program),
		"/opt/kv/release":                    version + " " + fault,
		"/usr/lib/systemd/system/kv.service": kvUnit,
		"/DEBIAN/preinst":                    maintainerScript("gate preinst"),
		"/DEBIAN/postinst":                   maintainerScript("gate postinst", postinst, "systemctl enable kv", "deb-systemd-invoke restart kv.service || true", "event configured"),
	}}, err
}

// NotesDeb returns a package that no service uses.
func NotesDeb(version, postinst string) Deb {
	return Deb{Name: "notes", Version: version, Files: map[string]string{
		"/usr/share/notes/version": version,
		"/etc/notes.conf":          "default of " + version + "\n",
		"/DEBIAN/postinst":         maintainerScript(postinst),
	}}
}

func maintainerScript(lines ...string) string {
	return "#!/bin/sh -e\nPATH=$PATH:/usr/local/bin\n" + strings.Join(lines, "\n") + "\n"
}

// InstallKV installs version 1.0.0 of KVDeb and NotesDeb, registers kv, and enables the hosts. Call InstallEvents
// and SetUpTheseus first.
func (n *Network) InstallKV(ctx context.Context, b *Builder, apt *Repository) error {
	kv, err := b.KVDeb(ctx, "1.0.0", "", "")
	if err != nil {
		return err
	}
	if err := errors.Join(apt.Publish(ctx, kv, NotesDeb("1.0.0", "")), os.WriteFile(n.shared("kv.yaml"), []byte(kvRegistration), 0o644)); err != nil {
		return err
	}
	if err := n.Each(ctx, "PEERS="+strings.Join(n.Addresses("7001"), ",")+"\n"+kvInstall); err != nil {
		return err
	}
	if err := n.KV().AwaitHealthy(ctx); err != nil {
		return err
	}
	// A test turns the undo on if it needs one. The oldest releases lack the flag, and ignore the variable.
	return n.Each(ctx, "theseus service register /share/kv.yaml --yes; THESEUS_UNDO=false theseus host enable")
}

// CheckClean fails if dpkg finds a fault on a host that InstallKV has set up, or if a process maps a replaced
// file.
func (n *Network) CheckClean(ctx context.Context) (all error) {
	for _, h := range n.Hosts {
		out, err := h.Run(ctx, `dpkg --audit; dpkg --verify kv notes; ls /var/lib/dpkg/updates; grep -sE ' /(usr|opt)/.*\(deleted\)$' /proc/[0-9]*/maps || true`)
		if err == nil && out != "" {
			err = fmt.Errorf("%s is not clean:\n%s", h.Name, out)
		}
		all = errors.Join(all, err)
	}
	return all
}
