//go:build thorough

package e2e

import (
	_ "embed"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

//go:embed testdata/life.sh
var ordinaryLife string

// ubuntuDefaults lets a socket start sshd, and needrestart restart services without asking.
const ubuntuDefaults = `systemctl disable --quiet --now ssh.service; systemctl enable --quiet --now ssh.socket
echo '$nrconf{restart} = "a";' > /etc/needrestart/conf.d/automatic.conf`

// stockLab is three stock servers with Debian's etcd, set up with the README's commands.
type stockLab struct {
	hostLab
	root string
}

func newStockLab(t *testing.T, packages ...string) stockLab {
	t.Helper()
	needs.Root(t)
	root := must[string](t)(builder.StockRoot(installContext(t)))
	l, ctx := bootRoot(t, root, 3).withMembers(v100), testContext(t)
	l.apt = l.NewSecurityRepository()
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, root, l.apt, append(packages, "etcd-server"), nil))
	check(t, l.Each(ctx, l.EtcdSettings(5*time.Second)+"systemctl daemon-reload; systemctl start etcd; apt-get update -qq"))
	wantWords(t, l.sudo(l.Hosts[0], "theseus host enable", 0), "warning: unattended-upgrades")
	l.onEach(`echo 'APT::Periodic::Unattended-Upgrade "0";' > /etc/apt/apt.conf.d/20auto-upgrades`)
	for _, h := range l.Hosts {
		wantNoWarning(t, l.sudo(h, "theseus service register --yes", 0))
		wantNoWarning(t, l.sudo(h, "theseus host enable --undo", 0))
	}
	l.awaitHealthy("etcd")
	return stockLab{l, root}
}

// offerRealUpdates offers Debian's updates, and a changed build of etcd.
func (l stockLab) offerRealUpdates(etcd string) {
	l.t.Helper()
	updates := must[int](l.t)(l.apt.OfferStockUpdates(testContext(l.t), l.root))
	if updates == 0 {
		l.t.Fatal("Debian offers no updates")
	}
	must[string](l.t)(l.apt.OfferEtcd(testContext(l.t), etcd))
}

const nothingPending = "apt-get update -qq; apt-get --simulate dist-upgrade | grep '^0 upgraded, 0 newly installed, 0 to remove and 0 not'"

func wantNoWarning(t *testing.T, text string) {
	t.Helper()
	if strings.Contains(strings.ToLower(text), "warning") {
		t.Errorf("a healthy host has a warning: %s", text)
	}
}

// sudo runs a command in a login, and returns what the terminal has received. The exit code must be one of codes.
func (l hostLab) sudo(h *lab.Host, command string, codes ...int) string {
	l.t.Helper()
	login := h.Login(testContext(l.t), "sudo "+patientCLI+" "+command)
	raw, err := login.CombinedOutput()
	out := lab.Screen(string(raw))
	l.t.Logf("%s$ sudo %s\n%s", h.Name, command, out)
	if !slices.Contains(codes, login.ProcessState.ExitCode()) {
		l.t.Fatalf("the command ended with %v, want an exit code in %v", err, codes)
	}
	return out
}
