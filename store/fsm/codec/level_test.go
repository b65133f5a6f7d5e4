package codec

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/internal/text/strictjson"
)

type Leaf struct {
	Old  string   `json:"old,omitempty"`
	Kind []string `json:"kind,omitempty" level:"5"`
}

type Shared struct {
	Promoted int `json:"promoted,omitempty" level:"6"`
}

type Linked struct {
	Behind int `json:"behind,omitempty" level:"6"`
}

type tree struct {
	Shared
	*Linked
	Pointer *Leaf              `json:"pointer,omitempty"`
	Slice   []Leaf             `json:"slice,omitempty"`
	Array   [1]Leaf            `json:"array"`
	Map     map[string][]*Leaf `json:"map,omitempty"`
	Young   *Leaf              `json:"young,omitempty" level:"4"`
	Raw     json.RawMessage    `json:"raw,omitempty"`
	Keyless int                `json:",omitempty" level:"7"`
}

// oldTree is tree as a release of level 3 declares it.
type oldTree struct {
	Pointer *oldLeaf
	Slice   []oldLeaf
	Array   [1]oldLeaf
	Map     map[string][]*oldLeaf
	Raw     json.RawMessage
}

type oldLeaf struct{ Old string }

var findCases = []struct {
	raw   string
	level int
	want  *LaterField
}{
	{`null`, 3, nil},
	{`{"pointer":null,"slice":[],"map":{"a":[null]}}`, 3, nil},
	{`{"pointer":{"old":"kind"},"raw":{"promoted":1e999},"map":{"kind":null}}`, 3, nil},
	{`{"pointer":{"kind":["a"]}}`, 4, &LaterField{"pointer.kind", 5}},
	{`{"pointer":{"kind":["a"]}}`, 5, nil},
	{`{"slice":[{"old":"a"},{"kind":[]}]}`, 4, &LaterField{"slice.kind", 5}},
	{`{"array":[{"kind":null}]}`, 4, &LaterField{"array.kind", 5}},
	{`{"map":{"a":[],"b":[{"kind":[]}]}}`, 4, &LaterField{"map.kind", 5}},
	{`{"young":{"kind":[]}}`, 3, &LaterField{"young", 4}},
	{`{"young":{"kind":[]}}`, 4, &LaterField{"young.kind", 5}},
	{`{"slice":[{"kind":[]}],"promoted":0}`, 5, &LaterField{"promoted", 6}},
	{`{"behind":0}`, 5, &LaterField{"behind", 6}},
	{`{"Keyless":1}`, 6, &LaterField{"Keyless", 7}},
	{`{"POINTER":{"\u212aind":[]}}`, 4, &LaterField{"pointer.kind", 5}}, // the Kelvin sign folds to k
	{`{"pointer":{"kind":[]},"pointer":null}`, 4, &LaterField{"pointer.kind", 5}},
}

func TestFind(t *testing.T) {
	for _, c := range findCases {
		got, err := FindLater([]byte(c.raw), reflect.TypeFor[tree](), c.level)
		if err != nil || !cmp.Equal(got, c.want) {
			t.Errorf("%s at level %d: %v, %v; want %v", c.raw, c.level, got, err, c.want)
		}
	}
}

func TestFind_CutOff(t *testing.T) {
	if got, err := FindLater([]byte(`{"slice":[{"old":"a"}`), reflect.TypeFor[tree](), 3); err == nil {
		t.Errorf("found %v, and no error", got)
	}
}

// Find must pass exactly what the older release can decode.
func FuzzFind(f *testing.F) {
	for _, c := range findCases {
		f.Add([]byte(c.raw))
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		later, err := FindLater(raw, reflect.TypeFor[tree](), 3)
		if strictjson.Known(raw, &tree{}) != nil {
			return
		}
		// The decoder ignores the surplus elements of an array, and FindLater does not.
		if later != nil && strings.HasPrefix(later.Path, "array.") {
			return
		}
		if old := strictjson.Known(raw, &oldTree{}); err != nil || (old == nil) != (later == nil) {
			t.Errorf("found %v, %v; the older release says %v", later, err, old)
		}
	})
}

func TestStrip(t *testing.T) {
	treeOf := func(leaf Leaf, n int) tree {
		return tree{Shared: Shared{n}, Linked: &Linked{n}, Pointer: new(leaf), Slice: []Leaf{leaf},
			Array: [1]Leaf{leaf}, Map: map[string][]*Leaf{"a": {new(leaf), nil}}, Young: new(leaf)}
	}
	leaf := Leaf{Old: "a", Kind: []string{"b"}}
	atThree := treeOf(Leaf{Old: "a"}, 0)
	atThree.Young = nil
	for level, want := range map[int]tree{
		3: atThree, 4: treeOf(Leaf{Old: "a"}, 0), 5: treeOf(leaf, 0), 6: treeOf(leaf, 1),
	} {
		original := treeOf(leaf, 1)
		if diff := cmp.Diff(want, StripLater(original, level)); diff != "" {
			t.Errorf("level %d: %s", level, diff)
		}
		if diff := cmp.Diff(treeOf(leaf, 1), original); diff != "" {
			t.Errorf("level %d has changed the original: %s", level, diff)
		}
	}
}

func TestStrip_KeepsNilAndEmpty(t *testing.T) {
	for _, v := range []tree{{Raw: []byte("1")}, {Slice: []Leaf{}, Map: map[string][]*Leaf{}}} {
		if diff := cmp.Diff(v, StripLater(v, 3)); diff != "" {
			t.Error(diff)
		}
	}
}

type ownEncoding struct{ Leaf }

func (ownEncoding) MarshalJSON() ([]byte, error) { return []byte("{}"), nil }

func TestPlan_InvalidTags(t *testing.T) {
	type word struct {
		Field int `level:"ten"`
	}
	type embeds struct {
		Leaf `level:"4"`
	}
	for want, typ := range map[string]reflect.Type{
		"expected a positive number":  reflect.TypeFor[word](),
		"put the level on its fields": reflect.TypeFor[embeds](),
		"encodes or decodes itself":   reflect.TypeFor[[]ownEncoding](),
	} {
		t.Run(want, func(t *testing.T) {
			defer func() {
				if got := fmt.Sprint(recover()); !strings.Contains(got, want) {
					t.Errorf("the panic is %s", got)
				}
			}()
			levelPlanOf(typ)
		})
	}
}
