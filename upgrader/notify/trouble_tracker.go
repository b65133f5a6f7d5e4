package notify

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
)

const (
	// maxSingle is the largest number of hosts that still get one message each when they fail together.
	maxSingle = 3
	// maxPerPass is the number of messages at which a pass stops adding more. The rest follows in
	// later passes, so a burst cannot overflow the outbox.
	maxPerPass = 10
)

// tracker applies the grace period. Its state is only in the leader's memory, so a new leader restarts the
// periods. That delays a message, but never loses or repeats it.
type tracker struct {
	grace   time.Duration
	failing map[troubleSubject]time.Duration // not announced yet: unhealthy time minus healthy time
	well    map[troubleSubject]time.Duration // announced: continuous healthy time
}

func newTracker(grace time.Duration) *tracker { return &tracker{grace: grace} }

// step processes a survey; elapsed is the time since the previous one. It returns the open troubles to
// record, and the messages about the change. If they are not recorded, the next step returns them again.
func (t *tracker) step(cluster string, open []model.Trouble, seen map[troubleSubject]condition, elapsed time.Duration, now time.Time) (next []model.Trouble, notices []model.Notice) {
	t.count(open, seen, elapsed)
	for _, one := range open {
		one.Hosts = slices.Clone(one.Hosts)
		if len(notices) < maxPerPass && t.settle(&one, seen) {
			notices = append(notices, ending(cluster, one, seen))
		} else {
			next = append(next, one)
		}
	}
	for _, group := range t.due(seen) {
		if len(notices) >= maxPerPass {
			break
		}
		size := len(group)
		if size <= maxSingle {
			size = 1
		}
		for part := range slices.Chunk(group, size) {
			one, n := opening(cluster, part, seen, now)
			next, notices = append(next, one), append(notices, n)
		}
	}
	return next, notices
}

// count advances the grace periods. Healthy time reduces a subject's unhealthy time without resetting it, so
// a crash loop is announced too.
func (t *tracker) count(open []model.Trouble, seen map[troubleSubject]condition, elapsed time.Duration) {
	announced := map[troubleSubject]bool{}
	for _, one := range open {
		if len(one.Hosts) == 0 {
			announced[subjectOf(one, "")] = true
		}
		for _, h := range one.Hosts {
			if h.Ended == "" {
				announced[subjectOf(one, h.ID)] = true
			}
		}
	}
	failing, well := map[troubleSubject]time.Duration{}, map[troubleSubject]time.Duration{}
	advance := func(before, after map[troubleSubject]time.Duration, s troubleSubject) {
		if d, counting := before[s]; counting {
			after[s] = d + elapsed
		} else {
			after[s] = 0
		}
	}
	for s, c := range seen {
		switch {
		case c.state == good && announced[s]:
			advance(t.well, well, s)
		case c.state == bad && !announced[s]:
			advance(t.failing, failing, s)
		case c.state == good && t.failing[s] > elapsed:
			failing[s] = t.failing[s] - elapsed
		}
	}
	t.failing, t.well = failing, well
}

func subjectOf(one model.Trouble, member string) troubleSubject {
	return troubleSubject{one.Type, one.Service, member, one.Call}
}

// The ways in which a trouble can end for one host.
const (
	recovered = "recovered"
	removed   = "removed"
	released  = "released"
)

// settle marks the hosts of a trouble that are no longer affected, and reports whether it is over.
func (t *tracker) settle(one *model.Trouble, seen map[troubleSubject]condition) (over bool) {
	if len(one.Hosts) == 0 {
		s := subjectOf(*one, "")
		return seen[s].state == gone || t.well[s] >= t.grace
	}
	over = true
	for i := range one.Hosts {
		h := &one.Hosts[i]
		switch s := subjectOf(*one, h.ID); {
		case h.Ended != "":
		case seen[troubleSubject{kind: model.NoticeMemberDown, member: h.ID}].state == gone:
			h.Ended = removed
		case seen[s].state == gone:
			h.Ended = released
		case t.well[s] >= t.grace:
			h.Ended = recovered
		default:
			over = false
		}
	}
	return over
}

// graceFor returns how long a fault must last. A call has already waited for its cause.
func (t *tracker) graceFor(s troubleSubject) time.Duration {
	if s.call != "" {
		return t.grace / 4
	}
	return t.grace
}

// due returns the subjects to announce, grouped by kind and service. A group waits up to one more
// grace period for hosts that began to fail later. So hosts that fail one after another cause
// about one message per period.
func (t *tracker) due(seen map[troubleSubject]condition) (groups [][]troubleSubject) {
	ripe, longest, more := map[troubleSubject][]troubleSubject{}, map[troubleSubject]time.Duration{}, map[troubleSubject]bool{}
	for s, d := range t.failing {
		switch group := (troubleSubject{kind: s.kind, service: s.service, call: s.call}); {
		case seen[s].state != bad:
		case d >= t.graceFor(s):
			ripe[group], longest[group] = append(ripe[group], s), max(longest[group], d)
		default:
			more[group] = true
		}
	}
	order := func(a, b troubleSubject) int {
		return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.service, b.service), cmp.Compare(a.call, b.call),
			cmp.Compare(seen[a].name, seen[b].name))
	}
	for _, group := range slices.SortedFunc(maps.Keys(ripe), order) {
		if !more[group] || longest[group] >= 2*t.grace {
			groups = append(groups, slices.SortedFunc(slices.Values(ripe[group]), order))
		}
	}
	return groups
}
