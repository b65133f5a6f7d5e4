package lab

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestUntil_KeepsLastRealError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wrong := errors.New("the disk is full")
		for range 50 { // the poll and the timeout are both due, and either may win
			ctx, cancel := context.WithCancel(t.Context())
			err := Until(ctx, "room", func() (bool, error) {
				if ctx.Err() != nil {
					return false, ctx.Err()
				}
				defer cancel()
				<-time.After(2 * LookEvery)
				return false, wrong
			})
			if !errors.Is(err, wrong) {
				t.Fatalf("got %v", err)
			}
		}
	})
}
