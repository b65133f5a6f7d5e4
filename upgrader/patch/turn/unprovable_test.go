package turn

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/agent/rig"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

type rehearsed struct {
	nodetest.NoRecords
	records *fsm.Rehearsal
}

func (r rehearsed) View(read func(*fsm.View) error) error { return read(r.records.View()) }

func TestUnprovable(t *testing.T) {
	const kernel = "linux-image-amd64"
	updates := []model.PackageChange{{Name: "jq", From: "1", To: "2"}, {Name: kernel, From: "1", To: "2"}}
	for want, first := range map[string]struct {
		work     model.HostWork
		down     string
		noRecord bool
	}{
		"":                               {work: model.HostWork{Packages: updates}},
		"n1 has another version":         {work: model.HostWork{Packages: updates[1:]}},
		"n1 needs a reboot":              {work: model.HostWork{Packages: updates, NeedsReboot: "a new kernel"}},
		"n1: shop.service is down":       {work: model.HostWork{Packages: updates}, down: "shop.service is down"},
		"the packages of n1 are unknown": {work: model.HostWork{LeftBehind: true}, noRecord: true},
	} {
		h := patch.Proof{Down: first.down}
		if !first.noRecord {
			h.Observe(patch.Sight{Installed: map[string]string{"jq": "1", kernel: "1"}})
		}
		rig.Rehearse(t, func(records *fsm.Rehearsal) {
			for _, c := range []fsm.Command{
				fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "c", Level: fsm.Level}, Admin: model.User{Name: "admin"}}),
				fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "1", Name: "n1"}}),
				fsm.New(fsm.OpHostState, fsm.HostState{Member: "1", State: &model.PatchState{}}),
				fsm.New(fsm.OpHostProof, fsm.HostProof{Member: "1", Host: h}),
			} {
				if err := records.Apply(c); err != nil {
					t.Fatal(err)
				}
			}
			a := &Agent{Config: &local.Config{Node: &node.Node{Records: rehearsed{records: records}}}}
			found := a.unprovable(&model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{Patch: true}},
				Options: model.Options{First: []string{"1"}},
				Members: []model.Progress{{ID: "1", Host: &first.work}, {ID: "2", Host: &model.HostWork{Packages: updates}}}})
			if (len(found) == 0) != (want == "") || !strings.Contains(fmt.Sprint(found), want) {
				t.Errorf("got %v, want %q", found, want)
			}
		})
	}
}
