//go:build thorough

package e2e

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
)

// etcdCluster starts etcd as one member of three. It appends a byte to the binary, so that the binary differs
// from Debian's.
const etcdCluster = `echo >> /usr/bin/etcd; name=$(hostname); ip=192.0.2.${name#node}
cat > /etc/default/etcd <<END
ETCD_NAME=$name
ETCD_LISTEN_PEER_URLS=http://$ip:2380
ETCD_INITIAL_ADVERTISE_PEER_URLS=http://$ip:2380
ETCD_INITIAL_CLUSTER=node1=http://192.0.2.1:2380,node2=http://192.0.2.2:2380,node3=http://192.0.2.3:2380
END
systemctl start --no-block etcd`

// The test follows the steps of docs/install.md. node3 installs the tar.gz instead of the deb, and its first
// attempts fail.
func TestInstallGuide_CommandsWork(t *testing.T) {
	t.Parallel()
	const tar, home = "theseus-1.9.0-linux-amd64", "export HOME=/root THESEUS_PROBATION=1s\n"
	etcd := fromDebian(t, "etcd-server", "etcd-client")
	nodes := connected(t, 3, debian(t, "etcd-server", "etcd-client"), map[string]string{
		"theseus_1.9.0-1_amd64.deb":   filepath.Join(shipped(t, "1.9.0"), "theseus_1.9.0-1_amd64.deb"),
		tar + ".tar.gz":               tarball(t, "1.9.0"),
		lab.PlatformPackage("1.10.0"): fullArchive(t, lab.Build{Version: "1.10.0"}),
		filepath.Base(etcd.newest[0]): etcd.newest[0],
		filepath.Base(etcd.newest[1]): etcd.newest[1],
	})
	step, first, last := numberedSteps(t, installCluster), nodes[0], nodes[2]
	for _, node := range nodes {
		node.types(etcdCluster)
	}
	first.types(step[1])
	nodes[1].types(step[1])
	last.types("tar -xf " + tar + ".tar.gz; install " + tar + "/theseus* /usr/local/bin")

	first.types("cp release.key.pub packages.key.pub; if theseus setup; then exit 1; fi; rm packages.key.pub")
	join := first.types(home + "{\n" + step[2] + "} 2>/dev/null")
	const pid = "systemctl show theseusd --property MainPID --value; cat /etc/theseus/config.yaml"
	before := first.types(pid)
	const refused = `refused() { want=$1; shift; if "$@" > out 2>&1; then exit 1; fi; grep "$want" out || { cat out; exit 1; }; }`
	last.types(refused + `
		refused 'nothing was changed' ` + join + ` --listen nonsense; [ ! -e /etc/theseus ]
		refused 'did not become ready' ` + strings.Replace(join, " --trusted-key", "X --trusted-key", 1) + `
		if systemctl is-active theseusd || systemctl is-enabled theseusd; then exit 1; fi`)
	for _, node := range nodes[1:] {
		node.types(join + "; " + join + "; systemctl is-enabled theseusd; ! grep -r THESEUS_JOIN /etc/theseus /etc/systemd")
	}
	first.types(home + "theseus setup; ! theseus setup --name other")
	if now := first.types(pid); now != before {
		t.Errorf("a repeated setup changed\n%s\nto\n%s", before, now)
	}

	// node3 changes its role, as docs/members.md describes.
	observe := join + " --role observer"
	last.types(refused + "; refused 'is no observer' " + observe)
	first.types(home + "theseus system ha remove node3")
	last.types(refused + `
		until grep 'node3 was removed' <(theseus status 2>&1); do sleep 0.2; done
		refused 'move the contents of /var/lib/theseus' ` + observe + `
		systemctl stop theseusd; mkdir -m 700 old; mv /var/lib/theseus/* old
		` + observe + `; grep 'node3 .* observer' <(theseus status -o table)
		systemctl stop theseusd; rm -r /var/lib/theseus/*`)
	first.types(home + "theseus system ha remove node3")
	last.types(join)

	first.types(step[3])
	for i, node := range nodes {
		if i > 0 {
			check(t, lab.CopyFile(filepath.Join(first.dir, "etcd.zip"), filepath.Join(node.dir, "etcd.zip")))
		}
		node.types("systemctl start etcd\n" + step[4])
	}
	first.types(home + `until [ "$(theseus service show etcd -o json | grep -c '"Healthy": true')" = 3 ]; do sleep 0.2; done` + "\n" + step[5] + step[6])

	newest := must[string](t)(lab.FileImage(filepath.Join(binaries(t, lab.Build{Version: "1.10.0"}), "theseusd")))
	for i, node := range nodes {
		node.types(`dpkg --fsys-tarfile etcd-server_*.deb | tar -xO ./usr/bin/etcd | cmp - /proc/$(systemctl show etcd --property MainPID --value)/exe`)
		if got := node.runs(); got != newest {
			t.Errorf("node%d runs %s, not %s", i+1, got, newest)
		}
	}
}

// Programs built by `go install` report the version of their tag, and can run the demo and upgrade a cluster.
func TestGoInstall(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	env := append(os.Environ(), "CGO_ENABLED=0", "GOFLAGS=-trimpath -modcacherw", "GOPRIVATE=github.com/theseusd", "GOSUMDB=off",
		"GIT_CONFIG_COUNT=1", "GIT_CONFIG_KEY_0=url.file://"+dir+"/source.insteadOf", "GIT_CONFIG_VALUE_0=https://github.com/theseusd/theseus", "GIT_ALLOW_PROTOCOL=file")
	must[string](t)(lab.Output(t.Context(), dir, env, "sh", "-ec", `git clone -q "$0" source
		(cd source && go mod download)
		export GOPROXY=file://$(go env GOMODCACHE)/cache/download GOMODCACHE=$PWD/modules
		for v in 1.9.0 1.10.0; do git -C source tag -f v$v; done
		for v in 1.9.0 1.10.0; do
			GOBIN=$PWD/$v go install github.com/theseusd/theseus/cmd/...@v$v
			$v/theseusd --version | grep "^theseusd $v "
		done
		1.9.0/theseus package build --version 1.10.0 --bin "$1=1.10.0" --key "$2" -o next.zip`, builder.Root(), lab.Platform(), key(t, "release")))
	tryDemo(t, dir+"/1.9.0")
	c := newCluster(t, func(p *lab.Plan) { p.Bin = dir + "/1.9.0" })
	endsAs(t, upgradedWith(t, c, dir+"/next.zip", noProbation), model.OutcomeCompleted, "1.10.0")
}

// tarball returns the published tar.gz of a version.
func tarball(t *testing.T, version string) (path string) {
	t.Helper()
	made := must[string](t)(builder.Once("tarball/"+version, func(bin string) error {
		_, err := lab.Output(testContext(t), builder.Root(), os.Environ(), "sh", "-ec", `mkdir -p "$1"; cp "$0"/theseus* "$1"; exec make --no-print-directory publish VERSION="$2" BIN="$1"`,
			binaries(t, lab.Build{Version: version}), bin, version)
		return err
	}))
	return filepath.Join(made, "release", "theseus-"+version+"-"+strings.ReplaceAll(lab.Platform(), "/", "-")+".tar.gz")
}

// connected boots n networked machines that have these files and resolve each other's names. The first
// machine holds the network bridge.
func connected(t *testing.T, n int, root string, files map[string]string) (all []operator) {
	t.Helper()
	hosts := "127.0.0.1 localhost\n"
	for i := range n {
		hosts += fmt.Sprintf("192.0.2.%d node%[1]d.example.com node%[1]d\n", i+1)
	}
	for i := range n {
		dir := directoryOf(t, nil)
		for name, file := range files {
			check(t, lab.CopyFile(file, filepath.Join(dir, name)))
		}
		m, err := lab.BootRoot(testContext(t), t.TempDir(), dir, root, true)
		t.Cleanup(func() { check(t, m.Halt(context.Background())) })
		check(t, err)
		all = append(all, operator{t, m, dir})
		all[i].types(fmt.Sprintf("hostname node%d; printf %%b %q >/etc/hosts", i+1, hosts))
	}
	ip := func(m *lab.Machine, args string) {
		_, err := lab.Output(testContext(t), "", os.Environ(), "nsenter", append([]string{"--net=" + m.Network(), "ip"}, strings.Fields(args)...)...)
		check(t, err)
	}
	first := all[0].m
	ip(first, "link add eth0 type bridge")
	for i, node := range all {
		if i > 0 {
			port := "port" + strconv.Itoa(i)
			ip(first, "link add "+port+" type veth peer name eth0 netns "+node.m.Network())
			ip(first, "link set "+port+" master eth0 up")
		}
		ip(node.m, fmt.Sprintf("addr add 192.0.2.%d/24 dev eth0", i+1))
		ip(node.m, "link set eth0 up")
		ip(node.m, "route add default dev eth0")
	}
	return all
}

// numberedSteps returns the blocks of a document by the numbers of their headings.
func numberedSteps(t *testing.T, name string) map[int]string {
	t.Helper()
	all := map[int]string{}
	for _, b := range blocksOf(t, filepath.Join(builder.Root(), "docs", name)) {
		number, _, _ := strings.Cut(b.step, ".")
		all[must[int](t)(strconv.Atoi(number))] += b.code
	}
	return all
}

// A cluster without a version refuses upgrades until its members are restarted with a versioned binary.
func TestUnversionedCluster(t *testing.T) {
	t.Parallel()
	c := newCluster(t, func(p *lab.Plan) { p.Size, p.Bin = 1, binaries(t, lab.Build{Version: release.NoVersion}) })
	ctx, m := testContext(t), c.Members[0]
	if !strings.Contains(m.LogTail(100), "this build has no version") {
		t.Error("the member does not say that it has no version")
	}
	refused(t, must[lab.Answer](t)(c.Stage(ctx, m, archive(t, v100))), http.StatusUnprocessableEntity, "may be newer than 1.0.0")
	check(t, errors.Join(m.Stop(ctx), os.Remove(m.Binary()), lab.CopyFile(filepath.Join(binaries(t, v100), "theseusd"), m.Binary()), m.Start(), m.AwaitReady(ctx)))
	check(t, lab.Until(ctx, "the staging", func() (bool, error) {
		err := c.Staged(ctx, m, archive(t, v110))
		return err == nil, err
	}))
	check(t, c.Run(ctx, m, noProbation))
	endsAs(t, followed(t, c), model.OutcomeCompleted)
}
