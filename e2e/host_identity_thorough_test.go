//go:build thorough

package e2e

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// memberUnit runs Debian's etcd under the member's name, as etcd's guide for systemd does.
const memberUnit = `unit=etcd-$(hostname); systemctl disable --now etcd
grep -v ^Alias /lib/systemd/system/etcd.service > /etc/systemd/system/$unit.service
cat >> /etc/systemd/system/$unit.service <<END
[Service]
EnvironmentFile=/etc/default/etcd
ExecStartPost=+/usr/local/bin/event "ready etcd"
ExecStop=+/usr/local/bin/event "stop etcd"
END
systemctl mask etcd; systemctl daemon-reload; systemctl enable --now $unit; theseus host enable --undo=false`

// awaitGroup waits until one group has all hosts.
func (l hostLab) awaitGroup(name string) {
	awaitAnswer(l, "/api/v3/hosts/groups", func(all []model.Group) bool {
		return slices.ContainsFunc(all, func(g model.Group) bool { return g.Name == name && len(g.Hosts) == len(l.Hosts) })
	})
}

// Each member's unit has its own name, and only n1 and n2 have CLUSTER=.
func TestEstate_OneEtcdUnderSeveralNames(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	root := must[string](t)(builder.HostRoot(ctx))
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, root, l.apt, []string{"etcd-server", "etcd-client"}, nil))
	check(t, l.Each(ctx, l.EtcdSettings(5*time.Second)+memberUnit))
	const register, patch = "theseus service register --yes", patchNow + " --parallel 3 --no-reboot"
	for _, h := range l.Hosts[:2] {
		l.on(h, "echo CLUSTER=orders | install -D -m 600 /dev/stdin /etc/theseus/services/etcd-"+h.Name+".env; "+register)
	}
	l.rebuild("etcd-server", "u1", "true")
	l.awaitGroup("the peers of etcd cluster orders")
	wantWords(t, unwrapped(l.theseus(6, patch+" --dry-run")), "lists peers on n3")

	l.on(l.Hosts[2], register)
	awaitAnswer(l, "/api/v3/services/etcd-n3", func(s model.Service) bool { return s.Members[0].Group == "etcd cluster orders" })
	wantWords(t, l.on(l.Hosts[0], "theseus service list -o table"), "etcd-n1,etcd-n2,etcd-n3", "n1,n2,n3")
	l.theseus(0, patch)
	wantWords(t, strings.Join(l.awaitEnd().Transcript, "\n"), "handed leadership to")
	if most, left := l.events().Outages([]string{"n1", "n2", "n3"}, "etcd"); len(most) != 1 || len(left) > 0 {
		t.Errorf("%q were out at once, and %q still are", most, left)
	}
	l.theseus(0, "system upgrade verify")
}
