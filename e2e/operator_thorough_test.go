//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

func TestAnOperatorInstallsThreeMembersAndUpgradesThem(t *testing.T) {
	t.Parallel()
	nodes := connected(t, 3, map[string]string{
		"theseus-1.4.0-linux-amd64.tar.gz": tarball(t, "1.4.0"),
		"theseus-1.5.0.zip":                fullArchive(t, lab.Build{Version: "1.5.0"}),
	})
	step := numberedSteps(t, installTarball)

	for _, node := range nodes {
		node.types(step[1])
	}
	nodes[0].types("export HOME=/root\n" + step[2])
	for _, node := range nodes[1:] {
		check(t, lab.CopyFile(filepath.Join(nodes[0].dir, "join-token"), filepath.Join(node.dir, "join-token")))
		node.types(step[3])
	}
	nodes[0].types("export HOME=/root THESEUS_PROBATION=1s\n" + step[4])

	newest := must[string](t)(lab.FileImage(filepath.Join(binaries(t, lab.Build{Version: "1.5.0"}), "theseusd")))
	for i, node := range nodes {
		if got := node.runs(); got != newest {
			t.Errorf("node%d runs %s, not %s", i+1, got, newest)
		}
	}
	if said := nodes[0].types("HOME=/root theseus status -o table"); !strings.Contains(said, "1.5.0, 3 of 3 voters answer") {
		t.Errorf("the cluster is\n%s", said)
	}
}

// tarball is the tar.gz that is published of a version.
func tarball(t *testing.T, version string) (path string) {
	t.Helper()
	made := must[string](t)(builder.Once("tarball/"+version, func(bin string) error {
		_, err := lab.Output(within(t), builder.Root(), os.Environ(), "sh", "-ec", `mkdir -p "$1/demo"; cp "$0"/theseus* "$1"; exec make --no-print-directory publish VERSION="$2" BIN="$1"`,
			binaries(t, lab.Build{Version: version}), bin, version)
		return err
	}))
	return filepath.Join(made, "release", "theseus-"+version+"-"+strings.ReplaceAll(lab.Platform(), "/", "-")+".tar.gz")
}

// connected are operators at machines that have these files, with a network between them and names
// in it: the first one has the switch.
func connected(t *testing.T, n int, files map[string]string) (all []operator) {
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
		all = append(all, operator{t, booted(t, dir, true), dir})
		all[i].types(fmt.Sprintf("hostname node%d; printf %%b %q >/etc/hosts", i+1, hosts))
	}
	ip := func(m *lab.Machine, args string) {
		_, err := lab.Output(within(t), "", os.Environ(), "nsenter", append([]string{"--net=" + m.Network(), "ip"}, strings.Fields(args)...)...)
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
