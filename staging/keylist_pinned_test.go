package staging

import (
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestPin_AppliesKeyListsToPinnedKeys(t *testing.T) {
	k := newKeys(t)
	one := k.after(model.KeyList{}, 1, "a b", "", "root")
	byA := k.after(model.KeyList{}, 1, "a b", "", "a")
	two := k.after(one, 1, "b", "a", "b")
	renewed, _ := KeyListAfter(byA.List)
	renewed.Keys = []model.TrustedKey{{Name: "a", Key: k.of("a2").Public()}, {Name: "b", Key: k.of("b2").Public()}}
	text, _ := renewed.Text()
	for name, c := range map[string]struct {
		pinned string
		own    bool
		lists  []model.KeyList
		want   string
	}{
		"the cluster's keys":         {"a", false, []model.KeyList{byA}, "a b"},
		"own key beside another":     {"a", true, []model.KeyList{byA, k.after(byA, 1, "a b c", "", "a")}, "a"},
		"own key hands over":         {"a", true, []model.KeyList{byA, k.after(byA, 1, "b c", "", "a")}, "c"},
		"renewed under its name":     {"a", true, []model.KeyList{byA, k.sign(text, "a")}, "a2"},
		"another key cannot take it": {"a", true, []model.KeyList{byA, k.after(byA, 1, "b c", "", "b")}, ""},
		"first list hands over":      {"root", true, []model.KeyList{one, two}, "b"},
		"later key":                  {"a", false, []model.KeyList{one}, "a"},
		"later key revoked":          {"a", false, []model.KeyList{one, two}, ""},
		"later key dropped":          {"a", false, []model.KeyList{one, k.after(one, 1, "b", "", "b")}, ""},
		"later key hands over":       {"a", false, []model.KeyList{one, k.after(one, 1, "b c", "", "a")}, "c"},
		"revoked, then replayed":     {"a", true, []model.KeyList{one, two, one, byA, k.after(one, 1, "c", "", "a")}, ""},
		"revoked in another chain":   {"a", true, []model.KeyList{byA, k.after(model.KeyList{}, 1, "new", "a", "new")}, ""},
		"unverified list adds none":  {"a", false, []model.KeyList{k.after(model.KeyList{}, 1, "a c", "", "c")}, "a"},
		"in no list":                 {"c", true, []model.KeyList{one, two}, "c"},
	} {
		var want []string
		for _, key := range strings.Fields(c.want) {
			want = append(want, k.of(key).Public())
		}
		pinned := []string{k.of(c.pinned).Public()}
		p, err := PinKeys(pinned, c.own, c.lists)
		stored, _ := PinKeys(pinned, c.own, p.Lists)
		if err != nil || !slices.Equal(p.Keys, want) || !slices.Equal(stored.Keys, want) {
			t.Errorf("%s: keys %v, by the stored lists %v, want %s: %v", name, p.Keys, stored.Keys, c.want, err)
		}
	}
}
