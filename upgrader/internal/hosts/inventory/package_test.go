package inventory

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestDescribePackage(t *testing.T) {
	installed := map[string]string{"dmsetup": "lvm2", "linux-image-amd64": "linux"}
	s := model.HostStatus{Packages: []model.PackageChange{{Name: "dmsetup", To: "1.02"}},
		Builds: map[string]model.Build{"dmsetup": {Source: "lvm2", Version: "2.03"}, "libnew1": {Source: "new", Version: "1"}}}
	for name, want := range map[string]string{
		"dmsetup":            "{lvm2 [1.02 2.03] false map[1.02:2.03] }",
		"linux-signed-amd64": "{linux [] false map[] }",
		"new":                "{new [1] true map[] }",
		"lvm":                "{ [] false map[] lvm2}",
	} {
		if got := fmt.Sprint(describePackage(name, installed, s)); got != want {
			t.Errorf("%s: got %s, want %s", name, got, want)
		}
	}
}
