package self

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/node/nodetest"
	"github.com/theseusd/theseus/upgrader/preflight"
)

// stopped is a store that has stopped at data that only a later version can read.
type stopped struct{ CatchupStore }

func (stopped) Replaced() bool       { return false }
func (stopped) AwaitsPerson() bool   { return false }
func (stopped) DiskRecovered() error { return context.Canceled }

// exchange is a process whose settings have a problem, or none.
type exchange struct {
	CatchupExchange
	settings error
}

func (x exchange) CheckSettings() error { return x.settings }

func (exchange) PutBack(string) (string, bool) { return "", false }

// unskipping is a cluster whose other members have skipped no entry.
type unskipping struct{ nodetest.NoCluster }

func (unskipping) SkipWithOthers(context.Context) (bool, error) { return false, nil }

func stoppedNode() *node.Node {
	return &node.Node{Cluster: unskipping{}, Loop: nodetest.NoLoop{}, Log: slog.New(slog.DiscardHandler)}
}

// trying is a CatchupExaminer whose trial run is a function.
type trying func() preflight.TrialResult

func (trying) Limit() time.Duration { return time.Hour }

func (try trying) TryExecutable(context.Context, string, string, func() (string, error)) preflight.TrialResult {
	return try()
}

// GoOn is called every few seconds while the store is stopped, and must not repeat the trial run each time.
func TestStoppedStore_TrialRunNotRepeated(t *testing.T) {
	good := newOffer(t, "1.1.0", "")
	members := map[string]model.Member{"me": {ID: "me"}, "a": {ID: "a", Name: "a"}}
	for name, one := range map[string]struct {
		finding, wantErr string
		retested         bool // tested again after an hour
	}{
		"it passed, and another member has the turn": {"", "no release", false},
		"it does not read the records":               {"it cannot read them", "it cannot read them", true},
	} {
		synctest.Test(t, func(t *testing.T) {
			tests := 0
			f := &Follower{Node: stoppedNode(), Stopped: stopped{}, Exchange: exchange{},
				Releases: &Releases{Node: &node.Node{Self: model.Member{ID: "me", Version: "1.0.0", Platform: "linux/amd64"}, Cluster: offeringPeers{offers: map[string]Offer{"a": good}}},
					Keys: keysOf(t, staging.Trust{AllowUnsigned: true})},
				Examiner: trying(func() (r preflight.TrialResult) {
					tests++
					<-time.After(time.Minute)
					if one.finding != "" {
						r.Findings = []string{one.finding}
					}
					return r
				})}
			callGoOn := func() {
				t.Helper()
				if err := f.GoOn(t.Context(), ledger.Picture{Members: members}); err == nil || !strings.Contains(err.Error(), one.wantErr) {
					t.Errorf("%s: %v", name, err)
				}
			}
			callGoOn()
			<-time.After(5 * time.Second)
			callGoOn()
			if tests != 1 {
				t.Errorf("%s: it was tested %d times", name, tests)
			}
			<-time.After(time.Hour)
			callGoOn()
			if retested := tests > 1; retested != one.retested {
				t.Errorf("%s: after an hour it was tested %d times", name, tests)
			}
		})
	}
}

// The Follower has no peers, so it panics if it looks for a release or claims a turn.
func TestStoppedStore_WaitsForSettings(t *testing.T) {
	typo := errors.New("a typo")
	f := &Follower{Node: stoppedNode(), Stopped: stopped{}, Exchange: exchange{settings: typo}}
	if err := f.GoOn(t.Context(), ledger.Picture{}); !errors.Is(err, typo) {
		t.Errorf("got %v", err)
	}
}
