package peer

import (
	"context"
	"sync"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Caller calls another member, or this one.
type Caller interface {
	Call(ctx context.Context, member, path string, in, out any) error
}

// Limit is the timeout for one call to a member.
const Limit = 5 * time.Second

// PathHealth asks a member whether it is healthy.
const PathHealth = "/upgrade/well"

// Health is a healthy member's response. An unhealthy member returns an error with the reason.
type Health struct {
	Boot    string `json:"boot"`
	Image   string `json:"image"`
	Applied uint64 `json:"applied"`
}

// Ask asks a member whether it is healthy.
func Ask(ctx context.Context, c Caller, member string) (h Health, err error) {
	err = c.Call(ctx, member, PathHealth, struct{}{}, &h)
	return h, err
}

// Everyone asks all members at once and gathers their reasons, sorted.
func Everyone(ctx context.Context, members map[string]model.Member, ask func(context.Context, model.Member) []string) []string {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	return Gather(ctx, members, ask)
}

// Gather is like Everyone, with no time limit but that of ctx.
func Gather(ctx context.Context, members map[string]model.Member, ask func(context.Context, model.Member) []string) []string {
	var wg sync.WaitGroup
	var mu sync.Mutex
	var reasons []string
	for _, m := range members {
		wg.Go(func() {
			found := ask(ctx, m)
			mu.Lock()
			defer mu.Unlock()
			reasons = append(reasons, found...)
		})
	}
	wg.Wait()
	natural.Sort(reasons)
	return reasons
}

// Unhealthy asks the members in parallel whether they are healthy. It returns no names as soon as enough of
// them are. Otherwise it returns the names of those that do not answer, and of those that are not ready.
func Unhealthy(ctx context.Context, c Caller, members map[string]model.Member, ids []string, enough int) (down, unready []string) {
	ctx, cancel := context.WithTimeout(ctx, Limit)
	defer cancel()
	type answer struct {
		id  string
		err error
	}
	answers := make(chan answer, len(ids))
	for _, id := range ids {
		go func() {
			_, err := Ask(ctx, c, id)
			answers <- answer{id, err}
		}()
	}
	for range ids {
		a := <-answers
		if a.err == nil {
			if enough--; enough == 0 {
				return nil, nil
			}
		} else if IsAnswer(a.err) {
			unready = append(unready, members[a.id].Name)
		} else {
			down = append(down, members[a.id].Name)
		}
	}
	natural.Sort(down)
	natural.Sort(unready)
	return down, unready
}
