//go:build !race || sweep

package simulation

import (
	"encoding/json"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// This file has the schedules of a year, and the differences between its hosts.

const (
	yearWindow  = "Tue 02:00-05:00 UTC"
	laterWindow = "Tue 12:00-15:00 UTC"
	yearBake    = 20 * time.Second
)

func weeklySchedule() model.PatchSchedule {
	return model.PatchSchedule{Window: yearWindow,
		Options: &model.PatchOptions{First: "env=staging", Bake: yearBake.String(), Parallel: "4", Deadline: "60s", Probation: "1s"}}
}

func (y *year) setSchedule(s model.PatchSchedule) {
	text, _ := json.Marshal(s) // cannot fail for this type
	y.until("a leader", func() bool { return y.leader != nil })
	if !y.ask("schedule "+string(text), func(p *process) error { return checkedHosts(p).SetSchedule(p.ctx, s, admin) }) {
		y.fail("the schedule is refused: %v", y.refusal)
	}
	y.judge.schedules[s.Name] = s
}

// changeSchedule changes the default schedule. The next week is played in its former window too.
func (y *year) changeSchedule(change func(*model.PatchSchedule)) {
	s := y.judge.schedules[""]
	y.formerWindow = s.Window
	s.Options = new(*s.Options)
	change(&s)
	y.setSchedule(s)
}

// openings returns the times at which the windows open next week, in order.
func (y *year) openings() (all []time.Time) {
	texts := []string{y.formerWindow}
	for s := range maps.Values(y.judge.schedules) {
		texts = append(texts, s.Window)
	}
	for _, text := range texts {
		if w, err := timetext.ParseWindow(text); err == nil && text != "" {
			all = append(all, w.Next(time.Now().Add(24*time.Hour)))
		}
	}
	slices.SortFunc(all, time.Time.Compare)
	return slices.CompactFunc(all, time.Time.Equal)
}

func (y *year) nextOpening() time.Time { return y.openings()[0] }

func (y *year) label(labels model.Labels, ids ...string) {
	y.must(fsm.OpHostsLabel, fsm.HostsLabel{Members: ids, Set: labels})
}

// twoSchedules divides production. Each schedule has one host of staging, or else they share both.
func (y *year) twoSchedules(secondWindow string, shared bool) {
	y.label(model.Labels{"shop": "yes"}, "n1", "n2", "n3")
	y.label(model.Labels{"office": "yes"}, "n4", "n5")
	if shared {
		y.label(model.Labels{"shop": "yes", "office": "yes"}, "n1", "n4")
	}
	y.changeSchedule(func(s *model.PatchSchedule) { s.Options.On = "shop=yes" })
	office := weeklySchedule()
	office.Name = "office"
	office.Window = secondWindow
	office.Options.On = "office=yes"
	y.setSchedule(office)
}

func (y *year) onTrixie(hosts ...*member) {
	for _, m := range hosts {
		y.note(m.id, "runs", trixie)
		m.platform = trixie
	}
}

func (y *year) lack(name string, hosts ...*member) {
	for _, m := range hosts {
		y.note(m.id, "lacks", name)
		m.absent[name] = true
	}
}

func (y *year) drawLayout() {
	if oneIn(y.rng, 3) {
		y.twoSchedules(pick(y.rng, yearWindow, laterWindow), oneIn(y.rng, 2))
	}
	y.onTrixie(y.members[pick(y.rng, 3, 3, 4, 5, 5):]...) // with a first host, without one, or none
	if oneIn(y.rng, 2) {
		y.lack("tool6", y.staging()[y.rng.IntN(2):]...)
	}
	if oneIn(y.rng, 3) {
		y.lack("tool4", pick(y.rng, y.production()...))
	}
	if oneIn(y.rng, 3) {
		y.requireApproval()
	}
	if !oneIn(y.rng, 3) {
		y.watchAlerts(pick(y.rng, "", "env=staging", "env=production"))
	}
}

// untriedFor returns the hosts for which no first host tries a package.
func (y *year) untriedFor(name string) (hosts []*member) {
	for _, m := range y.members {
		tries := func(first *member) bool { return first.platform == m.platform && !first.absent[name] }
		for _, s := range y.judge.schedules {
			if y.judge.covers(*s.Options, m) && !slices.ContainsFunc(y.judge.firstHosts(*s.Options), tries) {
				hosts = append(hosts, m)
			}
		}
	}
	return hosts
}

// holdsOthersUp reports whether a first host holds a package whose update a host that follows it lacks.
func (y *year) holdsOthersUp(first *member) bool {
	for _, s := range y.judge.schedules {
		for _, m := range y.production() {
			follows := m.platform == first.platform && y.judge.covers(*s.Options, m) && y.judge.covers(*s.Options, first)
			lacks := func(name string) bool { return first.onHold[name] && m.versions[name] < y.offered(name) }
			if follows && slices.ContainsFunc(yearPackages, lacks) {
				return true
			}
		}
	}
	return false
}
