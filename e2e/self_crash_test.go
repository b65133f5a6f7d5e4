package e2e

import (
	"context"
	"errors"
	"io/fs"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
)

// crash100 is 1.0.0 with crash points.
var crash100 = lab.Build{Version: "1.0.0", Tags: "fault"}

// kill describes a crash before or after a crash point's effect, on the initial leader or a follower.
type kill struct {
	point string
	when  string
	role  string
}

// crashRoles holds the random choices of one run.
type crashRoles struct{ leader, follower int }

// leads picks the member that starts as leader. If the leader is to crash, it is last in the upgrade order,
// so another member is waiting for its turn at that time.
func leads(k kill, random *rand.Rand) int {
	if k.role == "leader" {
		return 2
	}
	return random.IntN(3)
}

func (k kill) String() string { return k.point + "/" + k.when + "/" + k.role }

// points returns the crash points whose names begin with install-, or all others.
func points(t *testing.T, install bool) (some []string) {
	t.Helper()
	out := must[string](t)(lab.Output(t.Context(), "", nil, filepath.Join(binaries(t, crash100), "theseusd"), "crash-points"))
	for _, name := range strings.Fields(out) {
		if strings.HasPrefix(name, "install-") == install {
			some = append(some, name)
		}
	}
	if len(some) == 0 {
		t.Fatalf("there are no crash points of that kind: %q", out)
	}
	return some
}

// kills returns crashes at a sample of the crash points, or at all of them in `make thorough`. The point, the
// timing (before or after its effect) and the victim's role are random, so repeated runs cover all cases.
func kills(t *testing.T, random *rand.Rand) (all []kill) {
	t.Helper()
	for _, point := range points(t, false) {
		k := kill{point, []string{"before", "after"}[random.IntN(2)], []string{"follower", "leader"}[random.IntN(2)]}
		if point == "settle" || point == "transfer" {
			k.role = "leader"
		}
		all = append(all, k)
	}
	random.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return all[:min(deaths, len(all))]
}

// seed returns the random source that picks the members' roles. The environment can fix it.
func seed(t *testing.T) *rand.Rand {
	t.Helper()
	s := rand.Uint64()
	if text := os.Getenv("SEED"); text != "" {
		s = must[uint64](t)(strconv.ParseUint(text, 10, 64))
	}
	t.Logf("SEED=%d", s)
	return rand.New(rand.NewPCG(s, s))
}

func TestUpgrade_RecoversFromCrash(t *testing.T) {
	t.Parallel()
	random := seed(t)
	for _, k := range kills(t, random) {
		pick := crashRoles{leader: leads(k, random), follower: random.IntN(2)}
		t.Run(k.String(), func(t *testing.T) {
			t.Parallel()
			for range crashTries {
				if killedOnce(t, k, pick) || t.Failed() {
					return
				}
			}
			t.Errorf("none of %d upgrades reached the crash point", crashTries)
		})
	}
}

// crashTries is the most upgrades that run for one crash. On a busy machine, an election can take the leadership
// from the victim before it reaches a leader-only point.
const crashTries = 3

// killedOnce runs an upgrade with one crash, and reports whether the crash happened: a follower does not
// reach leader-only points.
func killedOnce(t *testing.T, k kill, pick crashRoles) (died bool) {
	archive(t, v110) // build it before the leader is chosen and the load starts
	c := newCluster(t, func(p *lab.Plan) { p.Bin, p.Prepare = binaries(t, crash100), withCrashPoint(k) })
	ctx := testContext(t)
	victim := c.Members[pick.leader]
	if pick.leader != 0 {
		check(t, c.Transfer(ctx, victim))
	}
	if k.role == "follower" {
		victim = followers(t, c)[pick.follower]
	}
	before := must[lab.Snapshot](t)(c.Look(ctx))
	survivors := lists.Without(c.Members, func(m *lab.Member) bool { return m == victim })
	load := must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	check(t, c.Staged(ctx, survivors[pick.follower], archive(t, v110)))
	check(t, os.Mkdir(filepath.Dir(crashMarker(victim)), 0o755))
	watch := c.Watch(ctx)
	revived := revive(ctx, c, victim, survivors)

	check(t, c.Run(ctx, survivors[pick.follower], quick))
	end := followed(t, c)

	died, err := revived()
	check(t, err)
	check(t, lab.Until(ctx, "the cluster to be whole", func() (bool, error) { s, err := c.Look(ctx); return s.Leader != "", err }))
	load.Stop()
	if _, two := watch.Stop(); len(two) != 0 {
		t.Errorf("two members were out at once: %v", two)
	}
	if end.Status != "finished" {
		t.Errorf("the upgrade ended %+v", end)
	}
	if err := load.Lost(ctx, survivors[0]); err != nil {
		t.Error(err)
	}
	runs(t, c, before, v110, anyPID)
	return died
}

// crashMarker returns the file in which a process records its crash. It crashes only if it can create the file,
// so creating the directory arms the crash once.
func crashMarker(m *lab.Member) string { return filepath.Join(m.Dir, "crash", "note") }

// withCrashPoint sets the crash point on every member. Only members with a crashMarker directory crash.
func withCrashPoint(k kill) func(*lab.Member) error {
	return func(m *lab.Member) error {
		m.Env = append(m.Env, "THESEUS_CRASH="+k.point+":"+k.when, "THESEUS_CRASH_LOG="+crashMarker(m))
		return nil
	}
}

// pollsBeforeRestart is how many times the survivors are polled before the victim is restarted, to give them time to
// misbehave.
const pollsBeforeRestart = 20

// revive restarts victim after it has crashed and the others have had a leader for a while, unless its
// watcher is faster. The returned function stops waiting and reports whether it crashed.
func revive(ctx context.Context, c *lab.Cluster, victim *lab.Member, survivors []*lab.Member) func() (died bool, err error) {
	waiting, stop := context.WithCancel(ctx)
	var err error
	var done sync.WaitGroup
	done.Go(func() {
		if lab.Until(waiting, "a death", func() (bool, error) { return dead(victim), nil }) != nil {
			return
		}
		led := 0
		err = lab.Until(ctx, "a leader of those left", func() (bool, error) {
			_, err := c.State(ctx, survivors[0])
			if err == nil {
				led++
			}
			return led == pollsBeforeRestart, err
		})
		if err == nil {
			err = victim.Start()
		}
	})
	return func() (bool, error) {
		stop()
		done.Wait()
		_, noted := os.Stat(crashMarker(victim))
		return !errors.Is(noted, fs.ErrNotExist), err
	}
}

func dead(m *lab.Member) bool {
	_, err := os.Stat(crashMarker(m))
	return err == nil
}
