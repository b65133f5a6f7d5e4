package report

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

func TestServiceCalls(t *testing.T) {
	host := model.Member{ID: "1", Name: "n1", Services: []model.Instance{{Service: "shop", Image: "tree"}}}
	owed := []model.OwedMigration{{Name: "fill", Service: "shop", Version: "2.0", Image: "tree"}}
	running := model.Attempt{Name: "fill", Service: "shop", Host: "n1"}
	silent := running
	silent.Silent = "it does not answer"
	for name, c := range map[string]struct {
		data model.ServiceData
		want string // a part of the only call; "" for no call
	}{
		"nothing": {},
		"owed":    {model.ServiceData{Owed: owed}, "theseus jobs run fill"},
		"running": {model.ServiceData{Owed: owed, Attempts: []model.Attempt{running}}, ""},
		"silent":  {model.ServiceData{Owed: owed, Attempts: []model.Attempt{silent}}, "theseus host give-up n1"},
	} {
		p := ledger.Picture{Members: map[string]model.Member{"1": host}, ServiceData: c.data}
		switch calls := ServiceCalls(p); {
		case len(calls) == 0 && c.want == "":
		case len(calls) != 1, c.want == "", !strings.Contains(calls[0], c.want):
			t.Errorf("%s: the calls are %q, want %q", name, calls, c.want)
		case !slices.Contains(Issues(p, p.Default()), calls[0]):
			t.Errorf("%s: %q is not among the issues", name, calls[0])
		}
	}
}
