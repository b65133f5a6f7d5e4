package turn

import (
	"context"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/node"
)

func TestDescribePackage(t *testing.T) {
	installed := map[string]string{"dmsetup": "lvm2", "linux-image-amd64": "linux"}
	s := model.HostStatus{Packages: []model.PackageChange{{Name: "dmsetup", To: "1.02"}},
		Builds: map[string]model.Build{"dmsetup": {Source: "lvm2", Version: "2.03"}, "libnew1": {Source: "new", Version: "1"}}}
	for name, want := range map[string]string{
		"dmsetup":            "{lvm2 [1.02 2.03] false map[1.02:2.03]  [] []}",
		"linux-signed-amd64": "{linux [] false map[]  [] []}",
		"new":                "{new [1] true map[]  [] []}",
		"lvm":                "{ [] false map[] lvm2 [] []}",
	} {
		if got := fmt.Sprint(describePackage(name, installed, s)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}

var cloudHost = map[string]string{"linux-image-aws": "linux-aws", "linux-libc-dev": "linux", "linux-firmware": "linux-firmware"}

func TestDescribePackage_KernelFlavour(t *testing.T) {
	s := model.HostStatus{Packages: []model.PackageChange{{Name: "linux-image-aws", To: "8"}, {Name: "linux-libc-dev", To: "3"}}}
	for tools, installed := range map[string]map[string]string{"[3]": cloudHost, "[]": {"linux-image-aws": "linux-aws"}} {
		if got := fmt.Sprint(describePackage("linux", installed, s)); got != "{linux [8] false map[]  [linux-aws] "+tools+"}" {
			t.Errorf("%v: got %s", installed, got)
		}
	}
}

func TestWatcher_NamesKernelsToHelper(t *testing.T) {
	w := &Inventory{Config: &local.Config{Node: &node.Node{}, PackageSources: func(context.Context) map[string]string { return cloudHost }}}
	if got := fmt.Sprint(w.WithKernels(t.Context(), []string{"curl", "linux"})); got != "[curl linux linux-aws]" {
		t.Errorf("selected: %s", got)
	}
	if got := fmt.Sprint(w.WithFlavours(t.Context(), []model.PackageVersion{{Package: "linux", Version: "8"}})); got != "[linux=8 linux-aws=8]" {
		t.Errorf("withheld: %s", got)
	}
}
