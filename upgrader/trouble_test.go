package upgrader

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// Each letter is one duty's result in one pass: "." is success, and any other letter is the error text.
func TestLoopErrors_LoggedOnce(t *testing.T) {
	c := newFleet(t, "", "n1")
	for name, one := range map[string]struct{ first, second, want string }{
		"error persists":                  {"....", "aaaa", "a"},
		"error changes":                   {"....", "aabb", "a b"},
		"error returns":                   {"....", "aa.a", "a a"},
		"two duties fail alternately":     {"x.x.", ".a.a", "x a"},
		"error hidden by an earlier duty": {"xx..", "aaaa", "x a"},
	} {
		t.Run(name, func(t *testing.T) {
			var log strings.Builder
			u := c.members["n1"].up
			u.troubles = newTroubles(slog.New(slog.NewTextHandler(&log, nil)))
			for pass := range one.first {
				u.pass(t.Context(), []duty{scriptedDuty("first", one.first[pass]), scriptedDuty("second", one.second[pass])})
			}
			var logged []string
			for line := range strings.Lines(log.String()) {
				_, what, _ := strings.Cut(strings.TrimSpace(line), "error=")
				logged = append(logged, what)
			}
			if got := strings.Join(logged, " "); got != one.want {
				t.Errorf("logged %q, want %q", got, one.want)
			}
		})
	}
}

// A single conflict is normal: two members may propose the same command, as when the leader changes.
func TestLoopErrors_ConflictLoggedOnlyIfRepeated(t *testing.T) {
	var log strings.Builder
	troubles := newTroubles(slog.New(slog.NewTextHandler(&log, nil)))
	for pass, logged := range []bool{false, false, true} {
		troubles.begin()
		if pass != 1 {
			troubles.note(t.Context(), "propose it", fsm.ErrConflict)
		}
		if pass == 2 {
			troubles.begin()
			troubles.note(t.Context(), "propose it", fsm.ErrConflict)
		}
		if got := log.Len() > 0; got != logged {
			t.Errorf("pass %d: the log is %q", pass, log.String())
		}
	}
}

// A refused command is a log entry too, and wakes the loop that proposed it. The loop must not spin.
func TestLoop_BacksOffWhenRefused(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := newFleet(t, "", "n1").members["n1"]
		u := node.up
		u.Cluster = leading{node}
		refused := duty{what: "propose it", do: func(ctx context.Context, _ ledger.Picture) (bool, error) {
			return true, u.Propose(ctx, fsm.OpUpgradeNote, fsm.UpgradeRef{ID: "gone"})
		}}
		began := time.Now()
		for range 21 {
			u.runOnce(t.Context(), []duty{refused})
		}
		if took := time.Since(began); took < 19*minPassInterval {
			t.Errorf("21 proposals were made in %s", took)
		}
	})
}

func scriptedDuty(what string, how byte) duty {
	return duty{what: what, do: func(context.Context, ledger.Picture) (bool, error) {
		if how == '.' {
			return false, nil
		}
		return false, errors.New(string(how))
	}}
}
