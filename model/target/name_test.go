package target

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestNamesArchive(t *testing.T) {
	shop := model.Archive{Digest: "ab", Service: "shop", Version: "1.4.2", Services: []model.ServiceBuild{{Name: "web"}}}
	restart := shop
	restart.Restart = true
	own := model.Archive{Version: "1.8.0"}
	for _, c := range []struct {
		name    string
		archive model.Archive
		want    bool
	}{
		{"shop", shop, true},
		{"shop@1.4.2", shop, true},
		{"shop@v1.4.2", shop, true},
		{"sha256:ab", shop, true},
		{"shop@1.4", shop, false},
		{"web", shop, false},
		{"theseus", shop, false},
		{"shop", restart, false},
		{"theseus@1.8.0", own, true},
		{"theseus", model.Archive{Hosts: &model.HostRun{}}, false},
		{"", restart, false},
	} {
		if got := NamesArchive(c.name, c.archive); got != c.want {
			t.Errorf("%q for %+v: %t", c.name, c.archive, got)
		}
	}
}

func TestValid(t *testing.T) {
	for name, want := range map[string]bool{
		"shop": true, "my_shop.eu@1:2.0~rc1+b2": true, "01a2ce1f0b7d": true,
		"1.4.2": false, "shop@": false, "@1.4.2": false, "./shop.zip": false, "shop@1 2": false, "": false,
	} {
		if Valid(name) != want {
			t.Errorf("%q: want %t", name, want)
		}
	}
}
