package patch

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	bookworm Platform = "debian bookworm amd64"
	bake              = 10 * time.Hour
)

var (
	now     = time.Date(2027, 1, 12, 2, 0, 0, 0, time.UTC)
	sources = map[string]string{"libssl": "openssl", "libssl-dev": "openssl"}
)

// staging is a first host with the runs that watch it.
type staging struct {
	Proof
	sight   Sight
	clocks  Clocks
	illness string
	dropped []model.PackageChange
}

// play applies steps that are parted by semicolons. The host looks at itself after each.
func play(steps string) *staging {
	s := &staging{Proof: Proof{Platform: bookworm}, clocks: Clocks{}}
	s.sight = Sight{Installed: map[string]string{"bash:amd64": "1"}, Sources: sources}
	for step := range strings.SplitSeq(steps, ";") {
		s.step(strings.Fields(step)...)
	}
	return s
}

func (s *staging) step(words ...string) {
	words = append(words, "", "")
	name, value := words[1], words[2]
	switch c := s.clocks[name]; words[0] {
	case "undo":
		s.Move([]model.PackageChange{{Name: name, To: value}})
		fallthrough
	case "has":
		s.sight.Installed[name] = value
	case "old":
		s.sight.OldCode = []string{name}
	case "reboot":
		s.sight.OldCode = nil
	case "ill":
		s.illness = "db is not healthy"
	case "arm64":
		s.Platform = "debian bookworm arm64"
	case "start":
		s.clocks[name] = Clock{Bake: bake}
	case "pass":
		d, _ := time.ParseDuration(value)
		for run := range strings.SplitSeq(name, ",") {
			c = s.clocks[run]
			c.Passed += d
			s.clocks[run] = c
		}
	case "lag":
		c.Lag = time.Minute
		s.clocks[name] = c
	case "end":
		c.Ended = true
		s.clocks[name] = c
	case "crash":
		s.clocks[name] = Clock{Bake: bake, Crashes: c.Crashes + 1}
	case "fail":
		delete(s.clocks, name)
	default:
		panic(words[0])
	}
	_, s.dropped = s.Observe(s.sight)
	s.Advance(s.clocks)
}

func ruleOf(first ...*staging) ProofRule {
	r := ProofRule{Staged: true, Bake: bake, Now: now}
	for i, s := range first {
		r.First = append(r.First, NewFirstHost(fmt.Sprint("n", i+1), s.Proof, s.illness))
	}
	return r
}

func openssl(version string) Offer {
	changes := []model.PackageChange{{Name: "libssl", From: "0", To: version}, {Name: "openssl", From: "0", To: version}}
	return Offer{Update: GroupUpdates(changes, sources)[0], Seen: model.Stamp(now)}
}

const (
	wholeBake = "start a; pass a 10h; end a"
	proven    = "has libssl 2; " + wholeBake
)

func TestJudge_Histories(t *testing.T) {
	for name, c := range map[string]struct{ hosts, want string }{
		"whole bake":                 {proven, "proven"},
		"short bake":                 {"has libssl 2; start a; pass a 9h; end a", "baking"},
		"two runs in turn":           {"has libssl 2; start a; pass a 6h; end a; start b; pass b 4h", "proven"},
		"two runs side by side":      {"has libssl 2; start a; start b; pass a,b 6h; end a; end b", "baking"},
		"installed late":             {"start a; pass a 1h; has libssl 2; pass a 9h; end a", "baking"},
		"clock lags":                 {"start a; lag a; has libssl 2; pass a 10h", "baking"},
		"held":                       {"has libssl 1; " + wholeBake, "unproven"},
		"held on one of two":         {proven + "|has libssl 1; " + wholeBake, "unproven"},
		"one binary held":            {"has openssl 1; " + proven, "unproven"},
		"one architecture held":      {"has libssl:i386 1; " + proven, "unproven"},
		"one of two lacks it":        {proven + "|" + wholeBake, "proven"},
		"held on another platform":   {proven + "|arm64; has libssl 1", "proven"},
		"only on another platform":   {"arm64; " + proven, "untried"},
		"other binary":               {"has libssl-dev 1:2; " + wholeBake, "proven"},
		"other binary held":          {"has libssl-dev 1; " + wholeBake, "unproven"},
		"downgraded":                 {proven + "; has libssl 1", "unproven"},
		"installed again":            {proven + "; undo libssl 1; has libssl 2", "baking"},
		"superseded after the bake":  {proven + "; has libssl 3", "proven"},
		"superseded in the bake":     {"has libssl 2; start a; pass a 9h; has libssl 3; pass a 1h", "unproven"},
		"successor undone":           {proven + "; has libssl 3; undo libssl 2", "proven"},
		"downgraded past it":         {proven + "; has libssl 3; has libssl 1", "unproven"},
		"fault before the window":    {"has libssl 2; start a; pass a 10h; fail a", "baking"},
		"fault in a second run":      {"has libssl 2; start a; pass a 6h; end a; start b; fail b; start c; pass c 9h", "baking"},
		"fault of a later patch":     {proven + "; start b; fail b", "proven"},
		"crash":                      {"has libssl 2; start a; pass a 10h; crash a; pass a 9h", "baking"},
		"whole bake after a crash":   {"has libssl 2; start a; pass a 5h; crash a; pass a 10h", "proven"},
		"ill":                        {proven + "; ill", "ill"},
		"ill with its successor":     {proven + "; has libssl 3; ill", "proven"},
		"old code":                   {"old openssl; " + proven, "unproven"},
		"booted only after the bake": {"old openssl; " + proven + "; reboot", "baking"},
	} {
		var first []*staging
		for steps := range strings.SplitSeq(c.hosts, "|") {
			first = append(first, play(steps))
		}
		if got := ruleOf(first...).Judge(bookworm, openssl("2")); string(got.State) != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

func TestJudge_Terms(t *testing.T) {
	wait := func(r *ProofRule, _ *Offer) { r.Now = now.Add(bake) }
	ignore := func(r *ProofRule, _ *Offer) { r.IgnoreUnproven = true }
	both := func(r *ProofRule, o *Offer) {
		wait(r, o)
		ignore(r, o)
	}
	for name, c := range map[string]struct {
		steps  string
		change func(*ProofRule, *Offer)
		want   string
	}{
		"withheld":                {proven, func(r *ProofRule, _ *Offer) { r.Withheld = []model.PackageVersion{{Package: "libssl"}} }, "withheld"},
		"withdrawn":               {proven, func(_ *ProofRule, o *Offer) { o.Withdrawn = true }, "withdrawn"},
		"no first host":           {proven, func(r *ProofRule, _ *Offer) { r.First = nil }, "no-first"},
		"unknown first host":      {proven, func(r *ProofRule, _ *Offer) { r.First = append(r.First, FirstHost{}) }, "unproven"},
		"longer bake":             {proven, func(r *ProofRule, _ *Offer) { r.Bake *= 2 }, "baking"},
		"no bake, and no check":   {"has libssl 2", func(r *ProofRule, _ *Offer) { r.Bake = 0 }, "baking"},
		"untried, after its wait": {wholeBake, wait, "ready"},
		"held, after a wait":      {"has libssl 1", wait, "unproven"},
		"ignored":                 {"has libssl 1", ignore, "untried"},
		"ignored, after its wait": {"has libssl 1", both, "ready"},
		"ignored, but on its way": {"has libssl 1", func(r *ProofRule, o *Offer) {
			both(r, o)
			r.First[0].Offers = []Offer{*o}
		}, "unproven"},
		"ignored, but undone": {proven + "; undo libssl 1", both, "unproven"},
	} {
		r, o := ruleOf(play(c.steps)), openssl("2")
		c.change(&r, &o)
		if got := r.Judge(bookworm, o); string(got.State) != c.want {
			t.Errorf("%s: got %+v, want %s", name, got, c.want)
		}
	}
}

func TestObserve_ReportsOnlyOtherToolsDowngrades(t *testing.T) {
	if got := play(proven + "; has libssl 1").dropped; len(got) != 1 || got[0].To != "2" {
		t.Errorf("a downgrade gives %v", got)
	}
	if got := play(proven + "; undo libssl 1").dropped; got != nil {
		t.Errorf("an undo gives %v", got)
	}
}

// The model counts the hours of each version directly. Its host has one run at a time.
func TestJudge_RandomHistories(t *testing.T) {
	states := map[model.UpdateState]int{}
	for seed := range uint64(3000) {
		random := rand.New(rand.NewPCG(seed, 0))
		s, run, version := play("has libssl 1; start 0"), 0, 1
		var best [4]int       // by version, the hours that it had when a later one came
		var hours, before int // of the installed version: now, and before the present run
		for range 30 {
			name := fmt.Sprint(run)
			switch n := random.IntN(12); {
			case n < 3 && n+1 != version:
				best[version] = max(best[version], hours)
				version = n + 1
				clear(best[version+1:])
				hours, before = 0, 0
				s.step("has", "libssl", fmt.Sprint(version))
			case n == 3 || n == 4:
				if n == 4 && before < 10 {
					hours = 0
				} else if n == 4 {
					hours = before
				}
				before = hours
				run++
				s.step([]string{"end", "fail"}[n-3], name)
				s.step("start", fmt.Sprint(run))
			default:
				hours += 3
				s.step("pass", name, "3h")
			}
			r := ruleOf(s)
			for v := 1; v <= 3; v++ {
				got := r.Judge(bookworm, openssl(fmt.Sprint(v)))
				states[got.State]++
				if want := best[v] >= 10 || v == version && hours >= 10; got.State.Admits() != want {
					t.Fatalf("seed %d: version %d is %s, but the model has %v, and %d hours of version %d", seed, v, got.State, best, hours, version)
				}
			}
		}
	}
	if len(states) != 3 {
		t.Errorf("the histories have reached %v", states)
	}
}

func TestJudge_KernelIsItsImage(t *testing.T) {
	sources := map[string]string{"linux-libc-dev": "linux", "linux-image-generic": "linux-meta", "linux-image-virtual": "linux-meta",
		"linux-image-aws": "linux-meta-aws"}
	changes := []model.PackageChange{{Name: "linux-image-generic", From: "1", To: "2"}, {Name: "linux-libc-dev", From: "1", To: "2"}}
	offer := Offer{Update: GroupUpdates(changes, sources)[0], Seen: model.Stamp(now)}
	for image, want := range map[string]model.UpdateState{
		"linux-image-generic 2": model.UpdateProven,
		"linux-image-virtual 2": model.UpdateProven,
		"linux-image-virtual 1": model.UpdateUnproven,
		"linux-image-aws 2":     model.UpdateUntried,
	} {
		s := play("has bash 1")
		s.sight.Sources = sources
		for step := range strings.SplitSeq("has linux-libc-dev 2; has "+image+"; "+wholeBake, ";") {
			s.step(strings.Fields(step)...)
		}
		if got := ruleOf(s).Judge(bookworm, offer).State; got != want {
			t.Errorf("with %s on the first host: got %s, want %s", image, got, want)
		}
	}
}

func TestTakeBack_KernelFlavour(t *testing.T) {
	a := Approval{Versions: []string{"linux-aws=2", "linux-firmware=2"}}
	a.TakeBack([]model.PackageVersion{{Package: "linux", Source: "linux"}})
	if got := strings.Join(a.Versions, " "); got != "linux-firmware=2" {
		t.Errorf("still approved: %s", got)
	}
}
