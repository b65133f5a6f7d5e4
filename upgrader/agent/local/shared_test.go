package local

import (
	"context"
	"errors"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestShared_OnlyLaterGoodAnswers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, questions := NewShared[int](), 0
		ask := func(context.Context) (int, error) {
			time.Sleep(time.Minute)
			questions++
			if questions == 2 {
				return 0, errors.New("no answer")
			}
			return questions, nil
		}
		got := make([]int, 5)
		var callers sync.WaitGroup
		for i := range got {
			callers.Go(func() { got[i], _ = s.Get(t.Context(), ask) })
			time.Sleep(time.Second)
		}
		callers.Wait()
		if want := []int{1, 0, 3, 3, 3}; !slices.Equal(got, want) {
			t.Errorf("the answers are %v, want %v", got, want)
		}
	})
}
