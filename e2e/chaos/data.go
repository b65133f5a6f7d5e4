package main

import (
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// The size and maximum rate of a migration, which must last long enough to inject a fault.
const (
	itemProfiles    = 50
	itemsPerProfile = 10
	itemsPerSecond  = 150
)

// drawData injects a fault during a migration.
func drawData(a *artifacts, r *rand.Rand, n int, s *scenario) {
	mode, fails := one(r, []string{model.ModeComplete, model.ModeBackground}), r.IntN(2)
	s.migration = fmt.Sprintf("item-form-%d", fails)
	s.options = strings.Replace(s.options, "}", fmt.Sprintf(`,"mode":%q,"throttle":%d}`, mode, itemsPerSecond), 1)
	after, w := between(r, 0, 4*time.Second), memberRole{leads: r.IntN(3) > 0, nth: r.IntN(size - 1)}
	at, what := moment{moving: true, after: after}, ""
	switch r.IntN(3) {
	case 0:
		downtime := between(r, 0, 2*time.Second)
		what, s.injectors = fmt.Sprintf("%s killed, back after %s", w, downtime), []injector{killOne(at, w, downtime)}
	case 1:
		length := between(r, 1500*time.Millisecond, 6*time.Second)
		what, s.injectors = fmt.Sprintf("%s stopped for %s", w, length), []injector{freeze(at, w, length)}
	case 2:
		c, length := one(r, cuts()), between(r, 300*time.Millisecond, 6*time.Second)
		what, s.injectors = fmt.Sprintf("%s %s for %s", w, c, length), []injector{partition(at, w, c, length)}
	}
	s.what = fmt.Sprintf("mode %s, %d attempts fail, %s %s", mode, fails, what, at)
}

// killOne kills the daemon of a member, but not its watcher.
func killOne(at moment, w memberRole, downtime time.Duration) injector {
	return func(ctx context.Context, t *clusterRun) error {
		if !at.await(ctx, t) {
			return nil
		}
		return kill(moment{}, []int{t.net.of(w.find(ctx, t))}, false, downtime)(ctx, t)
	}
}

// moving reports whether the migration has started.
func (t *clusterRun) moving(ctx context.Context) bool {
	for _, m := range t.c.Members {
		ask, cancel := context.WithTimeout(ctx, pollTimeout)
		var r model.MigrationReport
		err := t.c.Get(ask, m, "/api/v3/system/upgrade/progress", &r)
		cancel()
		if err == nil && (r.State == "running" || r.State == "done" || r.State == "completed") {
			return true
		}
	}
	return false
}

func itemProfile(i int) string { return fmt.Sprintf("item-%02d", i) }

// seed creates the items to migrate, in their old form.
func (t *clusterRun) seed(ctx context.Context) error {
	if t.migration == "" {
		return nil
	}
	conn, err := lab.Dial(ctx, t.c.Members[0].API, t.c.CA)
	if err != nil {
		return err
	}
	defer conn.Close()
	for i := range itemProfiles {
		params := map[string]any{}
		for k := range itemsPerProfile {
			params[fmt.Sprintf("k%d", k)] = map[string]int{"form": 1, "n": k, "moves": 0}
		}
		raw, err := json.Marshal(map[string]any{"Name": itemProfile(i), "Params": params})
		if err != nil {
			return err
		}
		a, err := conn.Do(ctx, lab.Text("POST", "/api/v3/profiles", t.c.Auth, string(raw)))
		if err == nil && a.Status != http.StatusCreated {
			err = fmt.Errorf("%d %.200s", a.Status, a.Body)
		}
		if err != nil {
			return fmt.Errorf("create %s: %w", itemProfile(i), err)
		}
	}
	return nil
}

// checkMigratedOnce checks that a finished upgrade migrated every item exactly once.
func (t *clusterRun) checkMigratedOnce(ctx context.Context, outcome string) error {
	if t.migration == "" || !strings.HasSuffix(outcome, "finished") {
		return nil
	}
	for i := range itemProfiles {
		var params map[string]struct {
			Form, Moves int
		}
		if err := t.c.Get(ctx, t.c.Members[i%size], "/api/v3/profiles/"+itemProfile(i)+"/params?consistent=true", &params); err != nil {
			return err
		}
		for key, item := range params {
			if item.Form != 2 || item.Moves != 1 {
				return fmt.Errorf("%s of %s is %+v: want it moved exactly once", key, itemProfile(i), item)
			}
		}
		if len(params) != itemsPerProfile {
			return fmt.Errorf("%s has %d items", itemProfile(i), len(params))
		}
	}
	return nil
}
