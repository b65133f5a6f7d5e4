package undo

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestDowngrades(t *testing.T) {
	var changes []model.PackageChange
	for _, words := range []string{"lib:i686 1:1-1 1:2-1", "zlib 1.2-1 1.2-2", "kernel-modules 1-1 2-1",
		"etcd 3.4.1-1 3.5.1-1", "etcd-tools 3.4.1-1 3.5.1-1", "old 1-1 (replaced)", "new  1-1", "glibc:i686 2.34-1 2.34-2",
		"nscd 2.34-1 2.34-2", "selinux-policy-targeted 38-1 38-2", "dbus-libs 1-1 1-2", "setup 2-1 2-2"} {
		f := strings.Split(words, " ")
		changes = append(changes, model.PackageChange{Name: f[0], From: f[1], To: f[2]})
	}
	k := Kept{Run: "r", Packages: []keptPackage{{PackageChange: changes[0]}, {PackageChange: changes[1], Unoffered: true}}}
	sources := map[string]string{"nscd": "glibc", "selinux-policy-targeted": "selinux-policy", "dbus-libs": "dbus",
		"etcd-tools": "etcd"}
	fakehost.DeepEqual(t, k.Downgrades("r", changes, sources), map[string]string{"lib:i686": "lib-1:1-1.i686"})
	fakehost.DeepEqual(t, k.Downgrades("later", changes, sources),
		map[string]string{"lib:i686": "lib-1:1-1.i686", "zlib": "zlib-1.2-1"})
}
