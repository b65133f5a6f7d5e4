package upgrade

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/staging/catalog"
)

func TestDescribe_AdviceNamesTheService(t *testing.T) {
	j := &multiHop{}
	j.o.Hold = true
	for _, version := range []string{"1.1.0", "1.2.0"} {
		item := catalog.Item{Name: "shop", Version: version, Services: []catalog.Service{{Name: "shop"}}}
		j.hops = append(j.hops, catalog.Hop{Item: item})
	}
	want := "the command stops after each hop, until you run `theseus system upgrade complete shop` and repeat it"
	if lines := j.describe(); !slices.Contains(lines, want) {
		t.Errorf("the description is %q, and lacks %q", lines, want)
	}
}
