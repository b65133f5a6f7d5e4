package kind

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

var (
	services  = []model.ServiceBuild{{Name: "db", Image: "new"}}
	ofSelf    = model.Archive{Version: "2"}
	ofService = model.Archive{Version: "2", Service: "db", Services: services}
	ofRestart = model.Archive{Version: "1", Service: "db", Services: services, Restart: true}
	ofHosts   = model.Archive{Hosts: &model.HostRun{}}
)

func TestOf_KindAndPackage(t *testing.T) {
	for _, c := range []struct {
		archive model.Archive
		id      string
		stores  bool
	}{
		{ofSelf, "upgrade", true},
		{ofService, "service-upgrade", true},
		{ofRestart, "service-restart", false},
		{ofHosts, "hosts", false},
		{model.Archive{Hosts: &model.HostRun{Offline: true}}, "hosts", true},
	} {
		if id, stores := Of(&model.Upgrade{Archive: c.archive}).ID, StoresPackage(c.archive); id != c.id || stores != c.stores {
			t.Errorf("got %s, %t; want %s, %t", id, stores, c.id, c.stores)
		}
	}
}

func TestUnitOn_Arrived(t *testing.T) {
	for name, c := range map[string]struct {
		archive model.Archive
		step    model.Step
		image   string
		want    bool
	}{
		"the new tree":             {ofService, model.StepWaiting, "new", true},
		"the old tree":             {ofService, model.StepDone, "old", false},
		"a restart keeps its tree": {ofRestart, model.StepDone, "old", true},
		"a patched host":           {ofHosts, model.StepDone, "", true},
		"a skipped host":           {ofHosts, model.StepSkipped, "", true},
		"a failed host":            {ofHosts, model.StepFailed, "", false},
	} {
		up := &model.Upgrade{Archive: c.archive, Members: []model.Progress{{ID: "n1", Service: "db", Image: "old", Step: c.step}}}
		if got := UnitOn(up, "n1", model.Member{Services: []model.Instance{{Service: "db", Image: c.image}}}); got.Arrived != c.want {
			t.Errorf("%s: got %+v", name, got)
		}
	}
}

func TestWords_FollowState(t *testing.T) {
	up, service := &model.Upgrade{Archive: ofSelf, Phase: model.PhaseReverting}, &model.Upgrade{Archive: ofService}
	for want, got := range map[string]string{
		"every member but n2 runs 2":  Of(up).Finished(up, nil, []string{"n2"}),
		"every host but n2 runs db 2": Of(service).Finished(service, nil, []string{"n2"}),
		"n2 to stay healthy":          Of(up).Turn(up, model.Progress{Step: model.StepProbation}, "n2"),
		"one that is reverted":        Of(up).NextTurn(up),
		"test through n2":             Of(up).Verification("n2", ""),
	} {
		if !strings.Contains(got, want) {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestKinds_HaveTheirPhrases(t *testing.T) {
	for _, k := range append([]*spec.Kind{Of(nil)}, marked...) {
		rollback := k.NoRollback
		if k.CanRevert {
			rollback = k.Rollback
		}
		if slices.Contains([]string{k.Check, k.OwnCheck, k.Checks, k.AfterCompletion, rollback}, "") {
			t.Errorf("the kind %s lacks a phrase: %+v", k.ID, k.Phrases)
		}
	}
}
