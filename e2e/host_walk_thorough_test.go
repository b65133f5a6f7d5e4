//go:build thorough

package e2e

import (
	"bufio"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
)

func TestWalk_PatchCluster(t *testing.T) {
	t.Parallel()
	l := bootEmptyHosts(t, 4)
	desk := l.Hosts[3] // a login on a member would end with its reboot
	l.Network = l.Part("n1", "n2", "n3")
	l = l.withMembers(v100)
	apt := l.offerEtcdWalk()
	l.on(desk, "install /share/bin/theseus /usr/local/bin; echo '"+l.password+"' | theseus login https://"+l.Hosts[0].IP+
		":8092 --ca-cert /share/ca.pem --user admin")
	for _, h := range l.Hosts {
		l.walkOn(h, patchWalk, "1")
	}
	l.awaitHealthy("etcd")
	l.awaitHosts(func(all []model.Host) bool {
		return !slices.ContainsFunc(all, func(h model.Host) bool { return h.Updates != 1 || !h.Enabled })
	})
	l.walk(patchWalk, "2")
	l.walkOn(desk, patchWalk, "3")
	must[string](t)(apt.OfferEtcd(testContext(t), lab.EtcdPanics))
	l.walk(patchWalk, "4")
}

// offerEtcdWalk gives the hosts an unregistered etcd, and returns an archive with a good update of it.
func (l hostLab) offerEtcdWalk() *lab.Repository {
	t, ctx := l.t, testContext(l.t)
	apt := l.NewSecurityRepository()
	must[lab.DebianPatch](t)(l.InstallDebian(ctx, must[string](t)(builder.HostRoot(ctx)), apt, []string{"etcd-server"}, nil))
	must[string](t)(apt.OfferEtcd(ctx, lab.EtcdNeedsReboot))
	check(t, l.Each(ctx, l.EtcdSettings(5*time.Second)+"systemctl daemon-reload; systemctl start etcd; apt-get update -qq"))
	return apt
}

// The first host that goes back has no quorum until the second has followed.
func TestWalk_UndoWithAllInstancesDown(t *testing.T) {
	t.Parallel()
	l := newBareHostLab(t, v100)
	l.offerEtcdWalk()
	l.onEach("theseus service register --yes; theseus host enable --undo; dpkg-query --show etcd-server > version")
	l.awaitHealthy("etcd")
	l.theseus(0, patchNow+" --no-reboot")
	l.onEach("rm /run/reboot-required; install /bin/false /usr/bin/etcd; systemctl restart etcd || true")
	l.theseus(0, "host undo --yes --probation 1s --ignore unhealthy")
	l.awaitHealthy("etcd")
	l.onEach("dpkg-query --show etcd-server | diff version -")
}

// The demo checks its own claims. A reader then follows the manual on its hosts.
func TestWalk_DemoHosts(t *testing.T) {
	t.Parallel()
	needs.Root(t)
	must[string](t)(builder.HostRoot(installContext(t))) // so that the demo does not install it beside another test
	program := filepath.Join(t.TempDir(), "demo")
	must[string](t)(lab.Output(testContext(t), builder.Root(), nil, "go", "build", "-o", program, "./e2e/demo/hosts"))
	demo := exec.Command(program)
	demo.Env = append(os.Environ(), "KEEP=1")
	demo.Stderr = t.Output()
	output, err := demo.StdoutPipe()
	check(t, err)
	check(t, demo.Start())
	printed := map[string]string{} // the second word of a line, by its first
	defer func() {
		check(t, demo.Process.Signal(os.Interrupt))
		check(t, demo.Wait())
		if _, err := os.Stat(printed["shell"]); !os.IsNotExist(err) {
			t.Errorf("the demo has left its files: %v", err)
		}
	}()
	for lines := bufio.NewScanner(output); printed["Ctrl-C"] == ""; {
		if !lines.Scan() {
			t.Fatal("the demo has ended early")
		}
		t.Log(lines.Text())
		if words := strings.Fields(lines.Text()); len(words) > 1 {
			printed[words[0]] = words[1]
		}
	}

	page := must[*http.Response](t)(http.Get(printed["dashboard"]))
	check(t, page.Body.Close())
	if page.StatusCode != http.StatusOK {
		t.Errorf("the dashboard answers %s", page.Status)
	}
	steps := blocksOf(t, filepath.Join(builder.Root(), "docs", estateWalk))
	steps = slices.Insert(steps, len(steps)-1, block{page: "the demo's tools", output: "n5\nexit 7\n",
		code: "on n5 sudo hostname; offer bad; theseus host patch --yes --first env=staging || echo exit $?\n"})
	runBlocks(t, t.TempDir(), append(os.Environ(), asOnTerminal, "THESEUS_QUICK=false", "THESEUS_PROBATION=1s"), "", steps, printed["shell"], "-eu")
}
