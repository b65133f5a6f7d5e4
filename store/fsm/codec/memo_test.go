package codec

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

var key = []byte("key")

// scramble overwrites everything that v refers to, and then gives v a random value.
func scramble(v reflect.Value, r *rand.Rand) {
	random := func(t reflect.Type) reflect.Value {
		one := reflect.New(t).Elem()
		scramble(one, r)
		return one
	}
	size := r.IntN(4) - 1 // -1 for nil
	switch v.Kind() {
	case reflect.Struct:
		for i := range v.NumField() {
			scramble(v.Field(i), r)
		}
		return
	case reflect.Pointer:
		if !v.IsNil() {
			scramble(v.Elem(), r)
		}
		v.Set(random(v.Type().Elem()).Addr())
	case reflect.Slice:
		for i := range v.Len() {
			scramble(v.Index(i), r)
		}
		for v.Set(reflect.MakeSlice(v.Type(), 0, 0)); v.Len() < size; {
			v.Set(reflect.Append(v, random(v.Type().Elem())))
		}
	case reflect.Map:
		for _, value := range v.Seq2() {
			one := reflect.New(value.Type()).Elem()
			one.Set(value)
			scramble(one, r)
		}
		v.Clear()
		for v.Set(reflect.MakeMap(v.Type())); v.Len() < size; {
			v.SetMapIndex(random(v.Type().Key()), random(v.Type().Elem()))
		}
	case reflect.String:
		v.SetString(fmt.Sprint("<é\n", r.Int()))
	case reflect.Bool:
		v.SetBool(true)
	default:
		v.Set(reflect.ValueOf(r.Int()).Convert(v.Type()))
	}
	if size < 0 {
		v.SetZero()
	}
}

func encode[R any](t *testing.T, value R) []byte {
	raw, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	return raw
}

// A member with a cold cache must apply a command exactly like one with a warm cache.
func TestCache_EqualsDecoding(t *testing.T) {
	t.Run("upgrade", equalsDecoding[model.Upgrade])
	t.Run("staging", equalsDecoding[model.Staging])
	t.Run("member", equalsDecoding[model.Member])
	t.Run("cluster", equalsDecoding[model.Cluster])
	t.Run("preparations", equalsDecoding[[]model.Preparation])
	t.Run("schedule", equalsDecoding[model.PatchScheduleStatus])
	t.Run("patch state", equalsDecoding[model.PatchState])
	t.Run("withheld", equalsDecoding[model.Withheld])
	t.Run("proof", equalsDecoding[patch.Proof])
	t.Run("received", equalsDecoding[patch.Received])
}

func equalsDecoding[R any](t *testing.T) {
	c, r := NewCache(1), rand.New(rand.NewPCG(1, 2))
	for range 100 {
		var value, want R
		scramble(reflect.ValueOf(&value).Elem(), r)
		raw := encode(t, value)
		if err := json.Unmarshal(raw, &want); err != nil {
			t.Fatal(err)
		}
		c.Encoded(key, raw, value)
		for _, after := range []string{"the writer's change", "a reader's change"} {
			scramble(reflect.ValueOf(&value).Elem(), r)
			if !c.Load(key, raw, &value) {
				t.Fatal("the type is not cached: teach planOf its new field")
			}
			if !reflect.DeepEqual(value, want) {
				t.Fatalf("after %s:\n%s", after, cmp.Diff(want, value))
			}
		}
	}
}

func TestCache_KeepsTwoVersions(t *testing.T) {
	c := NewCache(1)
	for i := range 3 {
		c.Decoded(key, encode(t, i), &i)
	}
	for i, want := range []bool{false, true, true, false} {
		var got int
		if found := c.Load(key, encode(t, i), &got); found != want || found && got != i {
			t.Errorf("version %d: got %d, %t", i, got, found)
		}
	}
	if c.Load(key, encode(t, 2), new(int64)) {
		t.Error("found a value of another type")
	}
}

func TestCache_SkipsLossyValues(t *testing.T) {
	skips(t, "cut \xc3")
	skips(t, time.Now())
	skips(t, map[string]any{"number": 1})
	skips(t, struct{ Shown, hidden int }{1, 2})
	skips(t, model.Unstaged{Pending: true})
	skips(t, []*[]int{new([]int)})
}

func skips[R any](t *testing.T, value R) {
	t.Helper()
	c, raw := NewCache(1), encode(t, value)
	if c.Encoded(key, raw, value); c.Load(key, raw, new(R)) {
		t.Errorf("%#v was cached", value)
	}
}

func TestCache_Encodes(t *testing.T) {
	c, value := NewCache(1), []string{"a"}
	raw := encode(t, value)
	c.Decoded(key, raw, value)
	if c.Encodes(key, raw, &value) {
		t.Error("true of a value that was only decoded")
	}
	c.Encoded(key, raw, value)
	if !c.Encodes(key, raw, &value) {
		t.Error("false of the encoded value")
	}
	if c.Encodes(key, []byte(`["b"]`), &value) {
		t.Error("true of other bytes")
	}
	value[0] = "b"
	if c.Encodes(key, raw, &value) {
		t.Error("true of a changed value")
	}
}
