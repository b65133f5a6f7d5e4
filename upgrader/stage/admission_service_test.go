package stage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Members at protocol level 7 cannot read a manifest with non-semver versions.
func TestCheckCompatible_NonSemverVersions(t *testing.T) {
	for _, c := range []struct {
		version, from string
		opens         int
	}{{"9.2.1", ">= 9", 7}, {"9.2p1", "", 8}, {"42", "*", 8}, {"9.3", ">= 9.1p1", 8}} {
		a := model.Archive{Service: "app", Version: c.version, Services: []model.ServiceBuild{{Name: "app", Version: c.version, From: c.from, Image: "new"}}}
		for _, level := range []int{7, 8} {
			p := ledger.Picture{Cluster: model.Cluster{Level: level}, Members: map[string]model.Member{"1": {Services: []model.Instance{{Service: "app", Version: "9.2"}}}}}
			if err := checkCompatible(p, a); (err == nil) != (level >= c.opens) || err != nil && !strings.Contains(err.Error(), "protocol level 7") {
				t.Errorf("%+v at level %d: %v", c, level, err)
			}
		}
	}
}

func TestCheckCompatible_Prereleases(t *testing.T) {
	for _, c := range []struct {
		running, next string
		level         int
		refusal       string
	}{
		{"2.0.0b3", "2.0.0", 13, ""},
		{"2.0.0b3", "2.0.0", 12, "protocol level 12 does not know that app 2.0.0 may follow 2.0.0b3"},
		{"2.0.0b3", "2.0.1", 12, ""},
		{"2.0.0-rc9", "2.0.0-rc10", 13, ""},
		{"5.0", "5.0a1", 13, "5.0a1 is lower than 5.0"},
		{"5.0", "5.0a1", 12, "5.0a1 is lower than 5.0"},
	} {
		a := model.Archive{Service: "app", Version: c.next,
			Services: []model.ServiceBuild{{Name: "app", Version: c.next, Image: "new"}}}
		members := map[string]model.Member{"1": {Services: []model.Instance{{Service: "app", Version: c.running}}}}
		err := checkCompatible(ledger.Picture{Cluster: model.Cluster{Level: c.level}, Members: members}, a)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}

func TestCheckCompatible_Requirements(t *testing.T) {
	a := model.Archive{Service: "app", Version: "1.0.1", Rules: &model.Rules{Memory: 1 << 30},
		Services: []model.ServiceBuild{{Name: "app", Version: "1.0.1", Image: "new"}}}
	members := map[string]model.Member{"1": {Services: []model.Instance{{Service: "app", Version: "1.0.0"}}}}
	if err := checkCompatible(ledger.Picture{Cluster: model.Cluster{Level: 12}, Members: members}, a); err != nil {
		t.Error(err)
	}
	err := checkCompatible(ledger.Picture{Cluster: model.Cluster{Level: 11}, Members: members}, a)
	if model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "the field requires of app 1.0.1") {
		t.Errorf("at level 11: %v", err)
	}
}
