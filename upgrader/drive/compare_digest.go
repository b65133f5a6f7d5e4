package drive

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/throttle"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

const (
	// CompareLimit is the timeout for members to digest their records.
	CompareLimit = 30 * time.Second
	// askLimit is the timeout for other requests.
	askLimit = 5 * time.Second
	// askedAtOnce bounds the members that catch up with the log for a digest at the same time.
	askedAtOnce = 8
)

// Apart compares the records of the upgrade's members at one log index. It returns findings if they differ,
// and an error if a member did not respond in time.
func (c *Comparer) Apart(ctx context.Context, p ledger.Picture, up *model.Upgrade) (findings []string, err error) {
	ctx, cancel := context.WithTimeout(ctx, CompareLimit)
	defer cancel()
	index, err := c.Mark(ctx)
	if err != nil {
		return nil, err
	}
	var included []model.Member
	for _, m := range p.Members {
		if row := up.Member(m.ID); row != nil && rollout.Included(*row) {
			included = append(included, m)
		}
	}
	digests, err := c.Digests(ctx, included, index)
	if err != nil {
		return nil, err
	}
	return divergence(p, index, digests), nil
}

// Mark appends an entry to the log (a mark) at which every member computes the digest of its records.
func (c *Comparer) Mark(ctx context.Context) (index uint64, err error) {
	mark, err := c.Cluster.Propose(ctx, fsm.New(fsm.OpStateDigest, fsm.StateDigest{}))
	if err == nil {
		err = mark.Err()
	}
	if err != nil {
		return 0, fmt.Errorf("choose a log index for the records comparison: %w", err)
	}
	return mark.Index, nil
}

// Digests returns the members' digests at a mark, by id. The error lists the members that failed.
func (c *Comparer) Digests(ctx context.Context, members []model.Member, index uint64) (map[string]string, error) {
	var mu sync.Mutex // guards digests and errs
	digests, errs := map[string]string{}, []error{}
	var wg sync.WaitGroup
	asking := throttle.New(askedAtOnce, time.Second)
	for _, m := range members {
		wg.Go(func() {
			defer asking.Wait(ctx)()
			var a digestResponse
			err := c.Cluster.Call(ctx, m.ID, pathDigest, digestRequest{Index: index}, &a)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				errs = append(errs, fmt.Errorf("%s: digest of its records at index %d: %w", m.Name, index, err))
				return
			}
			digests[m.ID] = a.Digest
		})
	}
	wg.Wait()
	slices.SortFunc(errs, func(a, b error) int { return strings.Compare(a.Error(), b.Error()) })
	return digests, errors.Join(errs...)
}

// divergence returns a finding that lists the members by digest, unless all digests are equal.
func divergence(p ledger.Picture, index uint64, digests map[string]string) (findings []string) {
	having := map[string][]string{}
	for id, digest := range digests {
		m := p.Members[id]
		having[digest] = append(having[digest], fmt.Sprintf("%s (%s)", m.Name, m.Version))
	}
	if len(having) < 2 {
		return nil
	}
	var sides []string
	for _, digest := range slices.Sorted(maps.Keys(having)) {
		natural.Sort(having[digest])
		sides = append(sides, fmt.Sprintf("%.12s on %s", digest, strings.Join(having[digest], ", ")))
	}
	slices.Sort(sides)
	return []string{fmt.Sprintf("the members' records at index %d differ: %s", index, strings.Join(sides, "; "))}
}
