package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// The data to migrate consists of itemProfiles profiles with itemsPerProfile items each.
const (
	itemsPerProfile = 100
	allItems        = itemProfiles * itemsPerProfile
	// itemsPerCheckpoint is the number of items that the migration converts per checkpoint.
	itemsPerCheckpoint = 1000
)

// item is a param. N is a number in the old format and a string in the new one.
type item struct {
	Form  int `json:"form"`
	N     any `json:"n"`
	Moves int `json:"moves"`
	Seen  int `json:"seen,omitempty"` // the last value that an editor wrote
}

func itemProfile(i int) string { return fmt.Sprintf("item-%04d", i) }
func itemKey(j int) string     { return fmt.Sprintf("k%02d", j) }

// seedAllItems creates all items in the old format.
func seedAllItems(t *testing.T, c *lab.Cluster) {
	t.Helper()
	var seeds sync.WaitGroup
	errs := make([]error, 2*len(c.Members))
	for i := range errs {
		seeds.Go(func() { errs[i] = seedItems(testContext(t), c, c.Members[i%len(c.Members)], i, len(errs)) })
	}
	seeds.Wait()
	check(t, errors.Join(errs...))
}

// seedItems creates every step-th profile through m over one connection.
func seedItems(ctx context.Context, c *lab.Cluster, m *lab.Member, first, step int) error {
	conn, err := lab.Dial(ctx, m.API, c.CA)
	if err != nil {
		return err
	}
	defer conn.Close()
	for i := first; i < itemProfiles; i += step {
		params := map[string]item{}
		for j := range itemsPerProfile {
			params[itemKey(j)] = item{Form: 1, N: i*itemsPerProfile + j}
		}
		raw, err := json.Marshal(map[string]any{"Name": itemProfile(i), "Params": params})
		if err != nil {
			return err
		}
		a, err := conn.Do(ctx, lab.Text("POST", "/api/v3/profiles", c.Auth, string(raw)))
		if err == nil && a.Status != http.StatusCreated {
			err = a.Unexpected()
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", itemProfile(i), err)
		}
	}
	return nil
}

// items returns all items by profile and key, read consistently through m.
func items(t *testing.T, c *lab.Cluster, m *lab.Member) map[string]item {
	t.Helper()
	var profiles []struct {
		Name   string
		Params map[string]json.RawMessage
	}
	check(t, c.Get(testContext(t), m, "/api/v3/profiles?consistent=true", &profiles))
	all := map[string]item{}
	for _, p := range profiles {
		for key, raw := range p.Params {
			var one item
			if strings.HasPrefix(p.Name, "item-") {
				check(t, json.Unmarshal(raw, &one))
				all[p.Name+"/"+key] = one
			}
		}
	}
	intact(t, all)
	return all
}

// intact checks that all items are there and hold the number they were made with.
func intact(t *testing.T, all map[string]item) {
	t.Helper()
	wrong := 0
	for i := range itemProfiles {
		for j := range itemsPerProfile {
			n := i*itemsPerProfile + j
			one := all[itemProfile(i)+"/"+itemKey(j)]
			if old, is := one.N.(float64); one.Form == 1 && one.Moves == 0 && is && int(old) == n {
				continue
			}
			if one.Form == 2 && one.Moves == 1 && one.N == fmt.Sprint(n) {
				continue
			}
			if wrong++; wrong <= 10 {
				t.Errorf("item %d of profile %d is %+v", j, i, one)
			}
		}
	}
	if wrong > 0 || len(all) != allItems {
		t.Errorf("%d of %d items are wrong", wrong, len(all))
	}
}

// movedOnce checks that every item was migrated exactly once.
func movedOnce(t *testing.T, c *lab.Cluster, m *lab.Member) map[string]item {
	t.Helper()
	all := items(t, c, m)
	if n := inForm(all, 2); n != allItems {
		t.Errorf("%d of %d items were moved", n, allItems)
	}
	return all
}

func inForm(all map[string]item, form int) (n int) {
	for _, one := range all {
		if one.Form == form {
			n++
		}
	}
	return n
}

// migrating calls Builder.Migrating with the key that members trust.
func migrating(t *testing.T, b lab.Build, names ...string) (path string) {
	t.Helper()
	return must[string](t)(builder.Migrating(t.Context(), cli(t), b, key(t, "release"), names...))
}
