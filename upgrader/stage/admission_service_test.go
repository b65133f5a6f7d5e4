package stage

import (
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestCheckCompatible_Prereleases(t *testing.T) {
	for _, c := range []struct {
		running, next string
		refusal       string
	}{
		{"2.0.0b3", "2.0.0", ""},
		{"2.0.0b3", "2.0.1", ""},
		{"2.0.0-rc9", "2.0.0-rc10", ""},
		{"5.0", "5.0a1", "5.0a1 is lower than 5.0"},
	} {
		a := model.Archive{Service: "app", Version: c.next,
			Services: []model.ServiceBuild{{Name: "app", Version: c.next, Image: "new"}}}
		members := map[string]model.Member{"1": {Services: []model.Instance{{Service: "app", Version: c.running}}}}
		err := checkCompatible(ledger.Picture{Members: members}, a)
		if (err == nil) != (c.refusal == "") || !strings.Contains(fmt.Sprint(err), c.refusal) {
			t.Errorf("%+v: %v", c, err)
		}
	}
}
