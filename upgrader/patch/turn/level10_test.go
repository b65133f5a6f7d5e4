package turn

import (
	"fmt"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// bakedRun returns a run whose first host has jq and two binaries of openssl. Only the other host gets postgresql.
func bakedRun() (*model.Upgrade, model.HostStatus) {
	work := &model.HostWork{Sources: map[string]string{"libssl3": "openssl"}}
	for _, name := range []string{"jq", "libssl3", "openssl", "postgresql"} {
		work.Packages = append(work.Packages, model.PackageChange{Name: name, From: "1", To: "2"})
	}
	up := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{Patch: true}}, Options: model.Options{First: []string{"a"}},
		Members: []model.Progress{{ID: "a"}, {ID: "b", Host: work}}}
	return up, model.HostStatus{Distribution: "12", Installed: map[string]string{"jq:amd64": "2", "libssl3:amd64": "2", "openssl:amd64": "2"}}
}

func TestProvenBy(t *testing.T) {
	for name, c := range map[string]struct {
		edit func(*model.HostStatus)
		want string
	}{
		"all in use":       {func(*model.HostStatus) {}, "map[12 amd64:map[jq:2 libssl3:2 openssl:2]]"},
		"old code":         {func(s *model.HostStatus) { s.OldCode = []string{"libssl3"} }, "map[12 amd64:map[jq:2]]"},
		"replaced since":   {func(s *model.HostStatus) { s.Installed["jq:amd64"] = "3" }, "map[12 amd64:map[libssl3:2 openssl:2]]"},
		"unnamed old code": {func(s *model.HostStatus) { s.NeedsReboot = model.NeedYes }, "map[]"},
		"unknown":          {func(s *model.HostStatus) { s.Unknown = "no helper" }, "map[]"},
	} {
		up, s := bakedRun()
		c.edit(&s)
		p := ledger.Picture{Upgrade: up, Members: map[string]model.Member{"a": {Platform: "amd64"}}}
		if got := fmt.Sprint(provenBy(p, map[string]InventoryStatus{"a": {HostStatus: s}})); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}

func TestUntriedVersions_FirstHostMissing(t *testing.T) {
	up, s := bakedRun()
	statuses := map[string]InventoryStatus{"a": {HostStatus: s}}
	if got := untriedVersions(up, statuses); got != nil {
		t.Errorf("with all first hosts: %v", got)
	}
	up.Options.First = []string{"a", "removed"}
	if got := fmt.Sprint(untriedVersions(up, statuses)); got != "[postgresql=2]" {
		t.Errorf("without one: %s", got)
	}
}
