package fsm

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

func atLevel(t testing.TB, level int) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: level}, Admin: model.User{Name: "admin"}})
	return c
}

// large returns a profile with the given number of params.
func large(name string, params int) model.Profile {
	p := model.Profile{Name: name, Params: map[string]any{}}
	for n := range params {
		p.Params[fmt.Sprintf("param/%05d", n)] = strings.Repeat("x", 80)
	}
	p.Fill()
	return p
}

// randomChange generates random commands on a few profiles and params.
type randomChange struct{ *rand.Rand }

func (r randomChange) name() string { return []string{"a", "aa", "b", "none"}[r.IntN(4)] }

func (r randomChange) key() string {
	if r.IntN(50) == 0 { // these params cannot be stored as separate records
		return []string{"", strings.Repeat("long", 300)}[r.IntN(2)]
	}
	return fmt.Sprintf("<\"%d\u00e9>", r.IntN(9))
}

func (r randomChange) value() any {
	return []any{nil, json.Number("1.50"), "<&>", map[string]any{"b": true, "a": []any{}}, strings.Repeat("y", r.IntN(3000))}[r.IntN(5)]
}

func (r randomChange) params() map[string]any {
	all := map[string]any{}
	for range r.IntN(9) {
		all[r.key()] = r.value()
	}
	return all
}

func (r randomChange) profile() model.Profile {
	p := model.Profile{Name: r.name(), Description: strings.Repeat(`"Params":null`, r.IntN(500)), Params: r.params()}
	p.Fill()
	return p
}

func (r randomChange) next(c *commands) (Op, any) {
	switch r.IntN(12) {
	case 0, 1:
		return OpProfileCreate, ProfileCreate{Profile: r.profile()}
	case 2:
		return OpProfilePut, ProfilePut{Profile: r.profile()}
	case 3:
		return OpProfileDelete, ProfileDelete{Name: r.name()}
	case 4:
		return OpParamsReplace, ParamsReplace{Profile: r.name(), Params: r.params()}
	case 5, 6:
		return OpParamRemove, ParamRemove{Profile: r.name(), Key: r.key()}
	case 7, 8:
		return OpParamsChange, r.batch(c)
	}
	return OpParamSet, ParamSet{Profile: r.name(), Key: r.key(), Value: r.value()}
}

// batch returns changes of which most match the records.
func (r randomChange) batch(c *commands) (all ParamsChange) {
	for range 1 + r.IntN(3) {
		one := ParamChange{Profile: r.name(), Key: r.key()}
		_ = c.View(func(v *View) error {
			all, err := v.Stored(one.Profile).Params(one.Key)
			one.Was = bytes.Clone(all[one.Key])
			return err
		})
		if r.IntN(4) > 0 {
			one.Now, _ = json.Marshal(r.value())
		}
		all.Changes = append(all.Changes, one)
	}
	return all
}

// A profile behaves the same whether or not its params are separate records.
func TestSplitProfile_MatchesUnsplit(t *testing.T) {
	seed := rand.Uint64()
	r := randomChange{rand.New(rand.NewPCG(seed, 0))}
	whole, split := atLevel(t, FirstLevel), atLevel(t, Level)
	were := 0
	for n := range 500 {
		op, body := r.next(whole)
		before := split.records()
		one, other := whole.do(op, body), split.do(op, body)
		if fmt.Sprint(one) != fmt.Sprint(other) {
			t.Fatalf("seed %d: command %d, %s: %v, and %v", seed, n, op, one, other)
		}
		if got, want := split.seen(), whole.seen(); got != want {
			t.Fatalf("seed %d: after command %d, %s %.300v, there is\n%.3000s\nwant\n%.3000s", seed, n, op, body, got, want)
		}
		if got, want := split.events(), whole.events(); got != want {
			t.Fatalf("seed %d: command %d, %s %.300v has the events\n%s\nwant\n%s", seed, n, op, body, got, want)
		}
		if missed := split.missed(before); missed != "" {
			t.Fatalf("seed %d: command %d, %s %.300v: %s", seed, n, op, body, missed)
		}
		if whole.splits() > 0 {
			t.Fatal("the previous release could not read it")
		}
		were += split.splits()
	}
	if were < 100 {
		t.Errorf("seed %d: hardly any profile was split", seed)
	}
}

// seen returns everything that can be read about the profiles.
func (c *commands) seen() string {
	c.t.Helper()
	var all strings.Builder
	err := c.View(func(v *View) error {
		page, _, err := v.ProfilesAfter("", 9, 1<<20)
		if err != nil {
			return err
		}
		for name, size := range v.ProfileSizes("") {
			fmt.Fprintln(&all, name, size, v.Stored(name).Size(), v.Stored(name).Digest())
		}
		for _, p := range page {
			values, err := v.Stored(p.Name).Params("<\"1\u00e9>")
			fmt.Fprintf(&all, "%s %s %v\n", p.JSON, values["<\"1\u00e9>"], err)
		}
		if err := v.Check(); err != nil {
			return err
		}
		return eachBackedUp(v.tx, func(r export.Record) error {
			if r.Bucket != export.Migrations { // earlier levels have no such record
				fmt.Fprintf(&all, "%s %s %s\n", r.Bucket, r.Key, r.Value)
			}
			return nil
		})
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return all.String()
}

// records returns the profiles' JSON by name.
func (c *commands) records() map[string]string {
	c.t.Helper()
	all := map[string]string{}
	err := c.View(func(v *View) error {
		return eachRecord(v.tx, bucketProfiles, func(name, raw []byte) error { all[string(name)] = string(raw); return nil })
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return all
}

// last returns the change feed of the last entry.
func (c *commands) last() (noted []Change) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		all, err := v.Changes(c.next-2, 1)
		for _, e := range all {
			noted = append(noted, e.Changes...)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return noted
}

func (c *commands) events() string { return fmt.Sprint(c.last()) }

// missed compares the last entry's events with the changes since the given profiles, and describes any
// mismatch.
func (c *commands) missed(before map[string]string) string {
	c.t.Helper()
	now, noted := c.records(), map[string]ChangeAction{}
	for _, one := range c.last() {
		if noted[one.Key] != "" {
			return one.Key + " is in two events"
		}
		noted[one.Key] = one.Action
	}
	for _, name := range []string{"a", "aa", "b", "none"} {
		was, is := before[name], now[name]
		want := Updated
		switch {
		case was == is: // it may have been rewritten unchanged
			continue
		case was == "":
			want = Created
		case is == "":
			want = Deleted
		}
		if noted[name] != want {
			return fmt.Sprintf("the event of %s is %q, want %q", name, noted[name], want)
		}
	}
	return ""
}

func (c *commands) splits() (n int) {
	_ = c.db.View(func(tx *bolt.Tx) error {
		return tx.Bucket(bucketParams).ForEachBucket(func([]byte) error { n++; return nil })
	})
	return n
}

func TestSplitProfile_ConstantWriteCost(t *testing.T) {
	c := atLevel(t, Level)
	for _, params := range []int{100, 8000} {
		p := large(fmt.Sprint("p", params), params)
		c.must(OpProfileCreate, ProfileCreate{Profile: p})
		before := c.db.Stats()
		c.must(OpParamSet, ParamSet{Profile: p.Name, Key: "param/00050", Value: "y"})
		after := c.db.Stats()
		if written := after.TxStats.GetPageAlloc() - before.TxStats.GetPageAlloc(); written > 128<<10 {
			t.Errorf("one of %d params: %d bytes are written", params, written)
		}
	}
}

func TestDigest_CoversSplitParams(t *testing.T) {
	c := atLevel(t, Level)
	c.must(OpProfileCreate, ProfileCreate{Profile: large("p", 100)})
	err := c.db.Update(func(tx *bolt.Tx) error {
		params := profilesIn(tx).Params([]byte("p"))
		digests := map[string]bool{}
		for _, value := range []string{"1", "2", "11", "1"} {
			if err := params.Put("param/00050", value); err != nil {
				return err
			}
			digest, err := NewView(tx).Digest()
			if err != nil {
				return err
			}
			digests[digest] = true
		}
		if len(digests) != 3 {
			t.Errorf("three values have %d digests", len(digests))
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
}
