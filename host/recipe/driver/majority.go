package driver

import (
	"context"
	"fmt"
	"slices"
	"strings"
)

// Majority asks all voters at once, and returns the answer that more than half of them give. Two members that ask the
// same voters therefore cannot get different answers.
func Majority[V any](ctx context.Context, voters []V, ask func(context.Context, V) (string, error)) (string, error) {
	type vote struct {
		answer string
		err    error
	}
	votes := make(chan vote, len(voters))
	for _, voter := range voters {
		go func() {
			answer, err := ask(ctx, voter)
			votes <- vote{answer, err}
		}()
	}
	var heard []string
	count := map[string]int{}
	for range voters { // waits for all, since a server logs a session that breaks off
		v := <-votes
		if v.err != nil {
			heard = append(heard, v.err.Error())
			continue
		}
		heard = append(heard, v.answer)
		count[v.answer]++
	}
	for answer, n := range count {
		if n > len(voters)/2 {
			return answer, nil
		}
	}
	slices.Sort(heard)
	return "", fmt.Errorf("no answer has a majority of %d voter(s): %s", len(voters), strings.Join(slices.Compact(heard), "; "))
}
