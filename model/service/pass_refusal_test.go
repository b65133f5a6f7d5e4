package service

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestRefusal_LowerDebianRevision(t *testing.T) {
	a := model.Archive{Services: []model.ServiceBuild{{Name: "nginx", Version: "1.22.1", DebVersion: "1.22.1-9+deb12u9", Image: "new"}}}
	for running, refused := range map[string]bool{"1.22.1-9+deb12u12": true, "1.22.1-9+deb12u9": false, "1.22.1-9": false, "": false} {
		why := Refusal(a, "nginx", "", model.Instance{Version: "1.22.1", DebVersion: running})
		if strings.Contains(why, "is lower than "+running) != refused {
			t.Errorf("over %q: %q", running, why)
		}
	}
}

func TestSameBuilds_ComparesDebianVersion(t *testing.T) {
	packaged := []model.ServiceBuild{{Name: "nginx", DebVersion: "1-2"}}
	if !SameBuilds(WithoutDebs(packaged), packaged) || SameBuilds([]model.ServiceBuild{{Name: "nginx", DebVersion: "1-1"}}, packaged) {
		t.Error("a record may lack the Debian version, but not have another")
	}
}
