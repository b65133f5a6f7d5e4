//go:build !race || sweep

package fsm_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
)

// The leader tries a command before it proposes it, but the records may change before it is applied. So no
// decodable command may cause a fault in any state. This test tries every type of command, with a random
// body, after each step of the scenario. `make thorough` repeats it.
func TestApply_RandomBodiesNeverFault(t *testing.T) {
	cluster := model.Cluster{Version: "1.0.0", Level: fsm.Level}
	scenario := replay.Scenario(cluster)
	db, err := bolt.Open(filepath.Join(t.TempDir(), "records.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	try(t, db, func(tx *bolt.Tx) error {
		for _, name := range fsm.Buckets() {
			if _, err := tx.CreateBucketIfNotExists(name); err != nil {
				return err
			}
		}
		return nil
	})
	table := fsm.NewTable()
	bodies := table.Bodies()
	names := slices.Sorted(maps.Keys(bodies))
	seed := rand.Uint64()
	f := filler{Rand: rand.New(rand.NewPCG(seed, 0)), words: words(scenario)}
	given := bodiesIn(scenario)
	tried, found := 0, map[string]bool{}
	for i := range scenario.Count() {
		try(t, db, func(tx *bolt.Tx) error {
			_, err := table.Apply(tx, uint64(i+1), scenario.Data(i))
			return err
		})
		for _, name := range names {
			data := fsm.New(name, f.body(bodies[name], given[name])).Encode()
			if table.Gate(data, cluster) != nil {
				continue
			}
			tried++
			if err := fault(db, table, uint64(i+2), data); err != nil && !found[string(name)+err.Error()] {
				found[string(name)+err.Error()] = true
				t.Errorf("seed %d, after command %d: %.600s: %v", seed, i, data, err)
			}
		}
	}
	t.Log(tried, "commands were tried")
}

func try(t *testing.T, db *bolt.DB, f func(*bolt.Tx) error) {
	t.Helper()
	if err := db.Update(f); err != nil {
		t.Fatal(err)
	}
}

var errTried = errors.New("tried")

// fault tries a command, rolls it back, and returns its fault, if any.
func fault(db *bolt.DB, table fsm.Table, index uint64, data []byte) (err error) {
	defer func() {
		if what := recover(); what != nil {
			err = fmt.Errorf("panic: %v", what)
		}
	}()
	err = db.Update(func(tx *bolt.Tx) error {
		if _, err := table.Apply(tx, index, data); err != nil {
			return err
		}
		return errTried
	})
	if errors.Is(err, errTried) {
		return nil
	}
	return err
}

// words returns all strings in the scenario's commands, so that some random commands refer to existing
// records.
func words(scenario *replay.Commands) []string {
	all := map[string]bool{"": true, strings.Repeat("long", 1000): true, "\x00": true}
	var collect func(any)
	collect = func(v any) {
		switch v := v.(type) {
		case string:
			all[v] = true
		case []any:
			for _, one := range v {
				collect(one)
			}
		case map[string]any:
			for k, one := range v {
				all[k] = true
				collect(one)
			}
		}
	}
	for i := range scenario.Count() {
		var v map[string]any
		if json.Unmarshal(scenario.Data(i), &v) == nil {
			collect(v["body"])
		}
	}
	return slices.Sorted(maps.Keys(all))
}

// bodiesIn returns the scenario's command bodies by type.
func bodiesIn(scenario *replay.Commands) map[fsm.Op][]json.RawMessage {
	all := map[fsm.Op][]json.RawMessage{}
	for i := range scenario.Count() {
		var c fsm.Command
		var inner fsm.Act
		if json.Unmarshal(scenario.Data(i), &c) != nil {
			continue
		}
		all[c.Op] = append(all[c.Op], c.Body)
		if json.Unmarshal(c.Body, &inner) == nil && inner.Op != "" {
			all[inner.Op] = append(all[inner.Op], inner.Body)
		}
	}
	return all
}

// filler generates random bodies. Most are mutations of real ones, so that they get past the conflict checks.
type filler struct {
	*rand.Rand
	words []string
}

func (f filler) body(of reflect.Type, given []json.RawMessage) any {
	body := reflect.New(of)
	if len(given) == 0 || f.IntN(8) == 0 {
		f.fill(body.Elem(), 0)
		return body.Interface()
	}
	if err := json.Unmarshal(given[f.IntN(len(given))], body.Interface()); err != nil {
		panic(err)
	}
	for range f.IntN(4) {
		at := body.Elem()
		for at.Kind() == reflect.Struct && at.NumField() > 0 && (at == body.Elem() || f.IntN(3) > 0) {
			at = at.Field(f.IntN(at.NumField()))
		}
		f.fill(at, 1)
	}
	return body.Interface()
}

func (f filler) word() string { return f.words[f.IntN(len(f.words))] }

// fill sets v to a random value.
func (f filler) fill(v reflect.Value, depth int) {
	if v.Type() == reflect.TypeFor[json.RawMessage]() {
		raws := []string{`{}`, `null`, `1`, `"x"`, `[]`, `{"a":1}`}
		v.SetBytes([]byte(raws[f.IntN(len(raws))]))
		return
	}
	switch v.Kind() {
	case reflect.String:
		v.SetString(f.word())
	case reflect.Bool:
		v.SetBool(f.IntN(2) == 0)
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		v.SetInt([]int64{-1, 0, 0, 1, 1, 2, 3, 1 << 62}[f.IntN(8)])
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		v.SetUint(uint64(f.IntN(4)))
	case reflect.Float64:
		v.SetFloat(f.Float64())
	case reflect.Interface:
		v.Set(reflect.ValueOf([]any{"x", 1, true, []any{}, map[string]any{"a": nil}}[f.IntN(5)]))
	case reflect.Pointer:
		if f.IntN(3) > 0 && depth < 6 {
			v.Set(reflect.New(v.Type().Elem()))
			f.fill(v.Elem(), depth+1)
		}
	case reflect.Struct:
		for i := range v.NumField() {
			if v.Type().Field(i).IsExported() && f.IntN(8) > 0 {
				f.fill(v.Field(i), depth+1)
			}
		}
	case reflect.Slice:
		if n := f.IntN(4); n > 0 && depth < 6 {
			v.Set(reflect.MakeSlice(v.Type(), n, n))
			for i := range n {
				f.fill(v.Index(i), depth+1)
			}
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		for range f.IntN(3) {
			key, value := reflect.New(v.Type().Key()).Elem(), reflect.New(v.Type().Elem()).Elem()
			f.fill(key, depth+1)
			f.fill(value, depth+1)
			v.SetMapIndex(key, value)
		}
	default:
		panic(fmt.Sprintf("a body has a %s", v.Type()))
	}
}
