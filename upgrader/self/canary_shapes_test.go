package self

import (
	"context"
	"maps"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
)

func TestLostShapes_ComparesAPIResponseTypes(t *testing.T) {
	oldShapes := map[string]string{
		"/info": "object", "/info.version": "string", "/info.errors": "list", "/info.errors[]": "string",
		"/profiles": "list", "/profiles[]": "object", "/profiles[].Name": "string", "/info.note": "null",
	}
	for name, c := range map[string]struct {
		change func(map[string]string)
		want   []string
	}{
		"the same":                    {func(map[string]string) {}, nil},
		"more":                        {func(s map[string]string) { s["/info.more"] = "bool" }, nil},
		"a field is missing":          {func(s map[string]string) { delete(s, "/info.version") }, []string{"/info.version is missing"}},
		"a field is of another type":  {func(s map[string]string) { s["/info.version"] = "number" }, []string{"/info.version is a number, not a string"}},
		"a field is null":             {func(s map[string]string) { s["/info.version"] = "null" }, nil},
		"a null field has a value":    {func(s map[string]string) { s["/info.note"] = "string" }, nil},
		"a list is empty":             {func(s map[string]string) { delete(s, "/info.errors[]") }, nil},
		"a list of objects is empty":  {func(s map[string]string) { delete(s, "/profiles[]"); delete(s, "/profiles[].Name") }, nil},
		"an element has lost a field": {func(s map[string]string) { delete(s, "/profiles[].Name") }, []string{"/profiles[].Name is missing"}},
		"an object is null":           {func(s map[string]string) { empty(s); s["/info"], s["/profiles"] = "null", "list" }, nil},
		"a route is missing": {func(s map[string]string) { empty(s) }, []string{"/info is missing", "/info.errors is missing", "/info.errors[] is missing", "/info.version is missing",
			"/profiles is missing", "/profiles[] is missing", "/profiles[].Name is missing"}},
	} {
		t.Run(name, func(t *testing.T) {
			newShapes := map[string]string{}
			for k, v := range oldShapes {
				newShapes[k] = v
			}
			c.change(newShapes)
			if diff := cmp.Diff(c.want, lostShapes(oldShapes, newShapes)); diff != "" {
				t.Error(diff)
			}
		})
	}
}

func empty(s map[string]string) { maps.DeleteFunc(s, func(string, string) bool { return true }) }

// apis holds each member's API response types.
type apis struct {
	nodetest.NoCluster
	shapes map[string]map[string]string
}

func (a apis) Call(_ context.Context, member, _ string, _, out any) error {
	*out.(*map[string]string) = a.shapes[member]
	return nil
}

// The canary may become the leader and test itself. Its API must still be compared with an older member's.
func TestCompareShapes_CanaryLeads(t *testing.T) {
	before, after := map[string]string{"/info.version": "string"}, map[string]string{}
	p := &Canary{Node: &node.Node{Self: model.Member{ID: "2", Image: "new"}, Cluster: apis{shapes: map[string]map[string]string{"1": before, "2": after}}},
		Shapes: func(context.Context) (map[string]string, error) { return after, nil }}
	on := ledger.Picture{Members: map[string]model.Member{"2": {Name: "n2", Version: "1.1.0", Image: "new"}},
		Runs: []*model.Upgrade{{Members: []model.Progress{{ID: "2", Step: model.StepDone}}}}}
	if found, compared, err := p.compareShapes(t.Context(), on, on.Default(), "2"); err != nil || compared || len(found) > 0 {
		t.Errorf("alone: compared %t, found %q, %v", compared, found, err)
	}
	on.Members["1"] = model.Member{Name: "n1", Version: "1.0.0", Image: "old"}
	on.Default().Members = append(on.Default().Members, model.Progress{ID: "1", Step: model.StepWaiting})
	want := []string{"n2: the API of 1.1.0 is not compatible with clients of 1.0.0: /info.version is missing"}
	if found, compared, err := p.compareShapes(t.Context(), on, on.Default(), "2"); err != nil || !compared || !slices.Equal(found, want) {
		t.Errorf("with an older member: compared %t, found %q, %v", compared, found, err)
	}
}
