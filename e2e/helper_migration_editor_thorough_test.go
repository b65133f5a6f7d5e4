//go:build thorough

package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// editor is a user who writes to items that are about to be migrated.
type editor struct {
	cluster *lab.Cluster
	near    *atomic.Int64 // number of items migrated

	acked map[string]int // last acknowledged value, by profile and key
	sent  map[string]int // last value sent
	// Counts of accepted edits, and of edits that lost a race.
	taken, faster int
	odd           []error // unexpected responses
}

// startEditor lets an editor work until stop is called.
func startEditor(ctx context.Context, c *lab.Cluster, near *atomic.Int64) (e *editor, stop func()) {
	e = &editor{cluster: c, near: near, acked: map[string]int{}, sent: map[string]int{}}
	ctx, cancel := context.WithCancel(ctx)
	var done sync.WaitGroup
	done.Go(func() {
		tick := time.NewTicker(lab.LookEvery / 2)
		defer tick.Stop()
		for n := 0; ctx.Err() == nil; n++ {
			e.edit(context.WithoutCancel(ctx), n)
			select {
			case <-tick.C:
			case <-ctx.Done():
			}
		}
	})
	return e, func() {
		cancel()
		done.Wait()
	}
}

// edit changes one item through one of the members, which may be down.
func (e *editor) edit(ctx context.Context, n int) {
	ctx, cancel := context.WithTimeout(ctx, lab.RequestLimit)
	defer cancel()
	m := e.cluster.Members[n%len(e.cluster.Members)]
	name, key := itemProfile((int(e.near.Load())/itemsPerProfile+n%20)%itemProfiles), itemKey(n%itemsPerProfile)
	var was map[string]any
	if e.cluster.Get(ctx, m, "/api/v3/profiles/"+name+"/params/"+key, &was) != nil {
		return
	}
	now := map[string]any{"seen": n + 1}
	for field, value := range was {
		if field != "seen" {
			now[field] = value
		}
	}
	raw, err := json.Marshal(map[string]any{"Changes": []any{map[string]any{"Profile": name, "Key": key, "Was": was, "Now": now}}})
	if err != nil {
		e.odd = append(e.odd, err)
		return
	}
	e.sent[name+"/"+key] = n + 1
	a, err := e.cluster.Do(ctx, m, lab.Text("PATCH", "/api/v3/profiles", "", string(raw)))
	switch {
	case err != nil || a.Status == http.StatusServiceUnavailable:
	case a.Status == http.StatusOK:
		e.taken++
		e.acked[name+"/"+key] = n + 1
	case a.Status == http.StatusConflict:
		e.faster++
	default:
		e.odd = append(e.odd, a.Unexpected())
	}
}

// lost returns an error if an acknowledged edit is missing from all.
func (e *editor) lost(all map[string]item) error {
	errs := e.odd
	for name, acked := range e.acked {
		if got := all[name].Seen; got != acked && got != e.sent[name] {
			errs = append(errs, fmt.Errorf("item %s: edit %d was acknowledged, it holds %d", name, acked, got))
		}
	}
	return errors.Join(errs...)
}
