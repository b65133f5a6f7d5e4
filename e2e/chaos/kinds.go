package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"runtime"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// verdict is the required outcome of a run.
type verdict int

const (
	// recovers: the build is good. The upgrade finishes, or fails because of the fault and then finishes on a
	// retry.
	recovers verdict = iota
	// stays: the build is bad. It is refused, or it fails and every member runs the old build. A good build
	// must then succeed.
	stays
	// halts: the build starts but does not work. The upgrade must stop at the first member.
	halts
	// finishes: the build is good, and the fault must not fail the upgrade.
	finishes
)

// scenario describes one run. All random choices are made before it starts.
type scenario struct {
	what      string
	members   int // those beyond size are observers
	limit     int // hosts that may be out at once
	leader    int // the initial leader
	via       int // the member that receives the stage and start requests
	starts    int // further members that get a concurrent start request
	old       lab.Build
	next      lab.Build
	archive   func(context.Context, *artifacts) (string, error) // nil: a package of next
	prepare   func(*lab.Member) error
	power     *power   // nil: no simulated power cuts
	before    injector // before the clients start
	between   injector // after staging, before the start
	injectors []injector
	early     bool // faults start during staging
	options   string
	verdict   verdict

	lossy    bool // the build loses writes, so linearizability is not required
	clears   bool // the upgrade may end unstaged
	controls bool // the upgrade may be left paused or held
	restage  bool // continuing requires staging again

	stageTimeout time.Duration // timeout of one staging attempt

	migration string // name of the package's migration, if any

	service *service      // nil: theseusd is upgraded
	turns   *turns        // nil: the events are not judged
	hosts   *hostScenario // if set, all other fields except the description (what) are ignored
}

// kind is a type of scenario. It is chosen with a probability proportional to its weight. One without a weight runs only if it is named.
type kind struct {
	name   string
	weight int
	draw   func(a *artifacts, r *rand.Rand, n int, s *scenario)
}

func kinds() []kind {
	all := []kind{
		{"crash", 6, drawCrash},
		{"bad-build", 2, drawBad},
		{"bad-elf", 1, drawCorrupt},
		{"partition", 4, drawPartition},
		{"freeze", 3, drawFreeze},
		{"disk-full", 3, drawFull},
		{"flip", 1, drawFlip},
		{"starts", 1, drawStarts},
		{"delete", 3, drawDelete},
		{"control", 3, drawControl},
		{"kill", 3, drawKill},
		{"storm", 1, drawStorm},
		{"data", 3, drawData},
		{"power", 4, drawPower},
		{"mixed", 3, drawMixed},
		{"tail", 3, drawTail},
		{"compaction", 2, drawCompaction},
		{"log-full", 2, drawLogFull},
		{"slow-link", 1, drawSlow},
	}
	if runtime.GOARCH == "amd64" { // see lab.Process.SetClock
		all = append(all, kind{"clock", 2, drawClock})
	}
	return slices.Concat(all, serviceKinds(), turnKinds(), hostKinds())
}

// draw generates run n. The first runs cover each kind once, starting at one that depends on the seed. The
// fault, its target and its timing are always random.
func (o options) draw(a *artifacts, n int) (name string, s scenario) {
	r := o.random(n)
	k := o.pick(r, n)
	s = scenario{members: size, limit: 1, old: v100, next: v110, leader: r.IntN(size), via: r.IntN(size), stageTimeout: 20 * time.Second}
	s.options = fmt.Sprintf(`{"probation":"%ds","deadline":"20s"}`, r.IntN(2))
	if r.IntN(5) == 0 {
		s.options = strings.Replace(s.options, "}", `,"onFailure":"rollback"}`, 1)
	}
	k.draw(a, r, n, &s)
	return k.name, s
}

// kinds returns the kinds selected by -only and -skip.
func (o options) kinds() []kind {
	return slices.DeleteFunc(kinds(), func(k kind) bool {
		if k.weight == 0 {
			return k.name != o.only
		}
		return o.only != "" && !k.is(o.only) || k.is(o.skip)
	})
}

// is reports whether k has this name or prefix: "service" matches all "service-" kinds.
func (k kind) is(name string) bool { return k.name == name || strings.HasPrefix(k.name, name+"-") }

func (o options) pick(r *rand.Rand, n int) kind {
	all, weights := o.kinds(), 0
	if len(all) == 1 {
		return all[0]
	}
	for _, k := range all {
		weights += k.weight
	}
	at := r.IntN(weights)
	if n <= len(all) {
		return all[(o.seed+uint64(n))%uint64(len(all))]
	}
	for _, k := range all {
		if at -= k.weight; at < 0 {
			return k
		}
	}
	return all[0]
}

func one[T any](r *rand.Rand, of []T) T { return of[r.IntN(len(of))] }

func between(r *rand.Rand, least, most time.Duration) time.Duration {
	return (least + time.Duration(r.Int64N(int64(most-least)))).Round(time.Millisecond)
}

// drawMoment picks a time during staging, after the start, or when a member reaches a step.
func drawMoment(r *rand.Rand, s *scenario) moment {
	switch r.IntN(5) {
	case 0:
		s.early = true
		return moment{after: between(r, 0, 800*time.Millisecond)}
	case 1, 2:
		return moment{after: between(r, 0, 3*time.Second)}
	}
	return moment{step: one(r, turnSteps), after: between(r, 0, 300*time.Millisecond)}
}

func drawRole(r *rand.Rand) memberRole {
	return memberRole{leads: r.IntN(2) == 0, nth: r.IntN(size - 1)}
}

func drawCrash(a *artifacts, r *rand.Rand, n int, s *scenario) {
	point, side, w := one(r, a.points), one(r, []string{"before", "after"}), drawRole(r)
	s.old, s.next = crash100, v110
	s.what = fmt.Sprintf("%s:%s, %s", point, side, w)
	s.prepare = func(m *lab.Member) error {
		m.Env = append(m.Env, "THESEUS_CRASH="+point+":"+side, "THESEUS_CRASH_LOG="+crashMarker(m))
		return nil
	}
	s.injectors = []injector{crashFault(w, s.leader, between(r, 0, 3*time.Second))}
}

func drawBad(a *artifacts, r *rand.Rand, n int, s *scenario) {
	fault := one(r, a.faults)
	s.next, s.what, s.verdict = lab.Build{Version: "1.1.0", Fault: fault}, "FAULT="+fault, stays
	switch fault {
	case "oneway", "schema":
		s.verdict = halts
	case "shadow": // this build loses acknowledged writes through its first member
		s.verdict, s.lossy = halts, true
	case "hang-late": // hangs after two seconds; probation must be longer, or the hang is not reverted
		s.options = strings.Replace(s.options, `"probation":"0s"`, `"probation":"5s"`, 1)
		s.options = strings.Replace(s.options, `"probation":"1s"`, `"probation":"5s"`, 1)
	}
}

func drawCorrupt(a *artifacts, r *rand.Rand, n int, s *scenario) {
	sort := one(r, corruptions())
	s.what, s.verdict = string(sort), stays
	s.archive = func(ctx context.Context, a *artifacts) (string, error) { return a.corruptArchive(ctx, sort) }
}

func drawPartition(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, w, c, length := drawMoment(r, s), drawRole(r), one(r, cuts()), between(r, 300*time.Millisecond, 7*time.Second)
	s.what = fmt.Sprintf("%s %s, %s, for %s", w, c, at, length)
	s.injectors = []injector{partition(at, w, c, length)}
}

func drawFreeze(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, w, length := drawMoment(r, s), drawRole(r), between(r, 1500*time.Millisecond, 8*time.Second)
	s.what = fmt.Sprintf("%s, %s, for %s", w, at, length)
	s.injectors = []injector{freeze(at, w, length)}
}

func drawFull(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, nth, length := drawMoment(r, s), r.IntN(size), between(r, 300*time.Millisecond, 5*time.Second)
	dir, which := (*lab.Member).Data, "data"
	if r.IntN(3) == 0 {
		dir, which = (*lab.Member).Bin, "binaries"
	}
	s.what = fmt.Sprintf("%s of n%d, %s, for %s", which, nth+1, at, length)
	s.prepare = func(m *lab.Member) error {
		if m.Name != fmt.Sprintf("n%d", nth+1) {
			return nil
		}
		return mountSmallDisk(dir(m))
	}
	s.injectors = []injector{full(at, nth, dir, length)}
}

func drawFlip(a *artifacts, r *rand.Rand, n int, s *scenario) {
	nth, where := r.IntN(size), 0.2+0.6*r.Float64()
	s.what, s.restage = fmt.Sprintf("the archive of n%d at %.2f", nth+1, where), true
	switch r.IntN(3) {
	case 0:
		s.early = true
		s.what += ", in transit"
		s.injectors = []injector{flip(nth, where, archives)}
	case 1:
		s.between = flip(nth, where, archives)
	default:
		s.what = fmt.Sprintf("the unpacked binary of n%d at %.2f", nth+1, where)
		s.between = flip(nth, where, unpacked)
	}
}

func drawStarts(a *artifacts, r *rand.Rand, n int, s *scenario) {
	s.starts = 1 + r.IntN(size-1)
	s.what = fmt.Sprintf("%d at once", s.starts+1)
}

func drawDelete(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at := drawMoment(r, s)
	if s.early {
		at.after += time.Second
	}
	s.clears, s.what = true, "DELETE "+at.String()
	s.injectors = []injector{sendRequest(at, r.IntN(size), "DELETE", "/api/v3/system/upgrade/stage")}
}

func drawControl(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at := drawMoment(r, s)
	var words []string
	for range 1 + r.IntN(4) {
		path := one(r, []string{pausePath, resumePath, rollbackPath})
		s.injectors = append(s.injectors, sendRequest(at, r.IntN(size), "POST", path))
		words = append(words, fmt.Sprintf("%s %s", path[strings.LastIndex(path, "/")+1:], at))
		at = later(r, at)
	}
	s.controls, s.what = true, strings.Join(words, ", ")
	if r.IntN(2) == 0 { // keeps a rollback possible for long enough
		s.options = strings.Replace(s.options, "}", `,"hold":true}`, 1)
		s.what += ", held"
	}
}

func drawKill(a *artifacts, r *rand.Rand, n int, s *scenario) {
	at, downtime, watchers := drawMoment(r, s), between(r, 0, 2*time.Second), r.IntN(2) == 0
	victims := r.Perm(size)[:1+r.IntN(size)]
	s.what = fmt.Sprintf("%d members, %s, back after %s", len(victims), at, downtime)
	s.injectors = []injector{kill(at, victims, watchers, downtime)}
}

const stormKills = 50

func drawStorm(a *artifacts, r *rand.Rand, n int, s *scenario) {
	var all []injector
	for range stormKills {
		at, downtime := moment{after: between(r, 0, 800*time.Millisecond)}, between(r, 0, 500*time.Millisecond)
		all = append(all, kill(at, r.Perm(size)[:1+r.IntN(size)], false, downtime))
	}
	s.what, s.verdict, s.between = fmt.Sprintf("%d times", stormKills), finishes, inOrder(all)
}

// drawMixed combines two other kinds.
func drawMixed(a *artifacts, r *rand.Rand, n int, s *scenario) {
	var words []string
	for range 2 {
		other := *s
		one(r, []func(*artifacts, *rand.Rand, int, *scenario){drawPartition, drawFreeze, drawControl, drawKill, drawKill})(a, r, n, &other)
		words = append(words, other.what)
		s.injectors = append(s.injectors, other.injectors...)
		s.early, s.controls = s.early || other.early, s.controls || other.controls
	}
	s.what = strings.Join(words, " + ")
}
