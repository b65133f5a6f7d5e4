package patch

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
	"github.com/theseusd/theseus/upgrader/patch/turn"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// This file names the hosts and versions that a change takes out from under a guard. It compares two states, and does not
// know which request lies between them. So a changed label has the same warnings as a changed selector.

// guards holds the settings that keep updates from hosts.
type guards struct {
	ledger.Picture // the members, their labels, the blackouts and the alerts
	schedules      []scheduleFacts
	withheld       []model.PackageVersion
}

// WatchGuards reads the guards. Its result reads them again, and describes those that were lost in between.
func (s *Service) WatchGuards() (lost func() ([]string, error), err error) {
	before, err := s.readGuards()
	return func() ([]string, error) {
		after, err := s.readGuards()
		if err != nil {
			return nil, err
		}
		var all []string
		c := guardChange{before: before, after: after, now: time.Now()}
		c.warn = func(section, name, text string) { all = append(all, estatefile.Title(section, name)+": "+text) }
		c.compare()
		return all, nil
	}, err
}

func (s *Service) readGuards() (guards, error) {
	return turn.ReadProofFacts(s.Records, time.Now(), func(f turn.ProofFacts) (g guards, err error) {
		var schedules []model.PatchSchedule
		for _, one := range f.Schedules {
			schedules = append(schedules, one.PatchSchedule)
		}
		g = guards{Picture: f.Picture, withheld: patch.WithheldVersions(f.Withheld)}
		g.schedules, err = resolveSchedules(f.Picture, schedules)
		return g, err
	})
}

// guardChange compares the guards before and after a change.
type guardChange struct {
	before, after guards
	now           time.Time
	warn          func(section, name, text string)
}

func (c guardChange) compare() {
	c.compareVersions()
	for _, old := range c.before.Holds.Blackouts {
		c.warnOfHosts(model.SectionBlackouts, old.Name, hostsOn(c.before.Picture, old.On), c.lostBlackout(old))
	}
	for _, old := range c.before.Holds.Sources {
		c.warnOfHosts(model.SectionAlerts, old.Name, hostsOn(c.before.Picture, old.On), c.lostSource(old))
	}
	for _, old := range c.before.schedules {
		c.warnOfHosts(model.SectionSchedules, old.Name, slices.Concat(old.first, old.others), c.lostCover(old))
		c.compareFirstHosts(old)
	}
	for _, s := range c.after.schedules {
		c.warnOfHosts(model.SectionSchedules, s.Name, slices.Concat(s.first, s.others), c.newExceptions(s))
	}
}

// hostLosses describes what one host loses. Each text has HOSTS in place of its name.
type hostLosses func(id string) []string

// warnOfHosts gives one warning for all hosts that have the same loss. A host that has left the cluster has none.
func (c guardChange) warnOfHosts(section, name string, ids []string, losses hostLosses) {
	var texts []string
	hosts := map[string][]string{} // their names, by text
	for _, id := range ids {
		m, isMember := c.after.Members[id]
		if !isMember {
			continue
		}
		for _, text := range losses(id) {
			texts = local.AppendMissing(texts, text)
			hosts[text] = append(hosts[text], m.Name)
		}
	}
	for _, text := range texts {
		c.warn(section, name, strings.Replace(text, "HOSTS", natural.List(natural.Sorted(hosts[text]), namedInWarning), 1))
	}
}

// namedInWarning is the number of hosts or versions that a warning names. It counts the others.
const namedInWarning = 20

func (c guardChange) compareVersions() {
	var freed []string
	for _, old := range c.before.withheld {
		covers := func(w model.PackageVersion) bool {
			sameSource := cmp.Or(w.Source, w.Package) == cmp.Or(old.Source, old.Package)
			return (w.Package == old.Package || sameSource) && patch.VersionCovers(w, old.Version)
		}
		if !slices.ContainsFunc(c.after.withheld, covers) {
			freed = append(freed, old.String())
		}
	}
	if len(freed) == 0 {
		return
	}
	text := "later patches may install " + natural.List(freed, namedInWarning)
	asking := those(hostsOn(c.after.Picture, ""), func(id string) bool { return c.after.coverOf(id).approval })
	if len(asking) > 0 {
		text += "; on " + rollout.Names(asking, c.after.Members) + " only after a new approval"
	}
	c.warn(model.SectionWithheld, "", text)
}

// lostBlackout finds the parts of a blackout's remaining time in which no blackout holds a host any more.
func (c guardChange) lostBlackout(old lease.Blackout) hostLosses {
	later := slices.Clone(c.after.Holds.Blackouts)
	slices.SortFunc(later, func(a, b lease.Blackout) int { return timetext.Stored(a.From).Compare(timetext.Stored(b.From)) })
	end := timetext.Stored(old.Until)
	return func(id string) []string {
		var gaps []string
		from := slices.MaxFunc([]time.Time{c.now, timetext.Stored(old.From)}, time.Time.Compare)
		noteGap := func(until time.Time) {
			begin := stamp(from)
			if from.Equal(c.now) {
				begin = "now"
			}
			if until.After(from) {
				gaps = append(gaps, "between "+begin+" and "+stamp(until))
			}
		}
		for _, b := range later {
			if !matches(c.after.Picture, b.On, id) || b.State(from) == model.BlackoutEnded {
				continue
			}
			noteGap(slices.MinFunc([]time.Time{end, timetext.Stored(b.From)}, time.Time.Compare))
			from = timetext.Stored(b.Until)
		}
		noteGap(end)
		if len(gaps) == 0 {
			return nil
		}
		return []string{"it will no longer hold HOSTS " + strings.Join(gaps, ", nor ")}
	}
}

// matches reports whether the selector of a blackout or a source has a host.
func matches(p ledger.Picture, selector, id string) bool {
	return selector == "" || label.Matches(selector, p.Members[id], p.Labels[id])
}

func (c guardChange) lostSource(old lease.AlertSource) hostLosses {
	return func(id string) []string {
		loss := "it will no longer hold HOSTS"
		for _, source := range c.after.Holds.Sources {
			switch {
			case !matches(c.after.Picture, source.On, id):
			case source.Query == old.Query:
				return nil
			case source.Name == old.Name:
				loss = "the alerts of its old query will no longer hold HOSTS"
			}
		}
		return []string{loss}
	}
}

// cover holds the precautions that all scheduled patches of one host take.
type cover struct {
	patched  bool
	staged   bool // it follows first hosts
	approval bool
	pauses   bool // for a person, after some hosts
	bake     time.Duration
}

// coverOf returns the least precautions among the schedules that patch a host.
func (g guards) coverOf(id string) (least cover) {
	asks := func(s scheduleFacts) bool { return s.Options.RequireApproval && slices.Contains(s.others, id) }
	guarded := slices.ContainsFunc(g.schedules, asks)
	for _, s := range g.schedules {
		leavesOut := guarded && !asks(s) && !slices.Contains(s.Options.Ignore, model.IgnoreUnapproved)
		if !s.selects(id) || leavesOut {
			continue
		}
		own := cover{patched: true, approval: asks(s), pauses: s.Options.HoldAfter > 0}
		own.staged = s.Options.First != "" && slices.Contains(s.others, id)
		own.bake, _ = timetext.Duration(s.Options.Bake) // 0 without the option
		if !least.patched {
			least = own
		}
		least.staged = least.staged && own.staged
		least.approval = least.approval && own.approval
		least.pauses = least.pauses && own.pauses
		least.bake = min(least.bake, own.bake)
	}
	return least
}

// lostCover compares all schedules of a host, so that a move to another schedule counts, and a new name does not.
func (c guardChange) lostCover(old scheduleFacts) hostLosses {
	unapproved := "an update no longer needs an approval on HOSTS"
	if s := scheduleNamed(c.after.schedules, old.Name); s != nil && !s.Options.RequireApproval {
		unapproved += ", even in an open run"
	}
	return func(id string) (losses []string) {
		was, is := c.before.coverOf(id), c.after.coverOf(id)
		follows := old.Options.First != "" && slices.Contains(old.others, id)
		if !is.patched {
			losses = append(losses, "it will no longer patch HOSTS, and no other schedule will")
		}
		if follows && old.Options.RequireApproval && was.approval && !is.approval {
			losses = append(losses, unapproved)
		}
		if !is.patched {
			return losses
		}
		switch {
		case !follows || !was.staged:
		case !is.staged:
			losses = append(losses, "HOSTS will get updates that no first host has tried")
		case is.bake < was.bake:
			losses = append(losses, fmt.Sprintf("HOSTS will get updates after a bake of %s in place of %s",
				timetext.Span(is.bake), timetext.Span(was.bake)))
		}
		if was.pauses && !is.pauses {
			losses = append(losses, "a patch of HOSTS will no longer pause for a person")
		}
		return losses
	}
}

// compareFirstHosts names the first hosts whose proof the other hosts of a schedule no longer wait for.
func (c guardChange) compareFirstHosts(old scheduleFacts) {
	var lost []string
	for _, s := range c.after.schedules {
		shared := slices.ContainsFunc(s.others, func(id string) bool { return slices.Contains(old.others, id) })
		// Another schedule that was there already has always had its own first hosts.
		succeeds := s.Name == old.Name || scheduleNamed(c.before.schedules, s.Name) == nil
		if shared && succeeds && s.Options.First != "" {
			lost = local.AppendMissing(lost, those(old.first, func(id string) bool { return !slices.Contains(s.first, id) })...)
		}
	}
	if len(lost) > 0 {
		c.warn(model.SectionSchedules, old.Name, "updates will no longer be tried on "+rollout.Names(lost, c.before.Members)+" first")
	}
}

// newExceptions names the findings that a schedule begins to ignore on a host, and the end of a host's exclusion.
func (c guardChange) newExceptions(s scheduleFacts) hostLosses {
	old := scheduleNamed(c.before.schedules, s.Name)
	return func(id string) (losses []string) {
		added := slices.Clone(s.Options.Ignore)
		for _, other := range c.before.schedules {
			if other.selects(id) {
				added = those(added, func(name string) bool { return !slices.Contains(other.Options.Ignore, name) })
			}
		}
		if len(added) > 0 {
			losses = append(losses, "on HOSTS its patches will ignore "+strings.Join(added, ", "))
		}
		isHost := func(name string) bool { return name == id || name == c.after.Members[id].Name }
		if old != nil && slices.ContainsFunc(old.Options.Exclude, isHost) {
			losses = append(losses, "it will no longer exclude HOSTS")
		}
		return losses
	}
}
