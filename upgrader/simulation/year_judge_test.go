package simulation

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// judge checks the turns and installations of a year. It knows the hosts and the operator's orders, and none of Theseus's
// clocks, proofs or verdicts. Its own clock stands in the days that a year skips.
type judge struct {
	w         *world
	schedules map[string]model.PatchSchedule // by name, as the operator has last set them
	trials    map[onHost]*trial
	seen      map[*simulationRelease]time.Time // when a host first had it in its lists
	missed    map[onHost]time.Time             // when a host first told Theseus that it was withdrawn
	ill       map[*member]time.Duration
	claimed   map[*member]time.Time         // when its last turn began
	banned    map[*simulationRelease]string // says what a person has done to withhold it
	approved  map[consent]bool
	waived    map[consent]bool
	takenBack map[consent]bool            // it was withheld after its approval
	accepted  map[*simulationRelease]bool // the operator has accepted its defect
	blackouts []blackout
	monitoring

	badInstalled int // counts the tries to install a bad version
	wentForward  int // counts the undos that have met a bad old version
}

type onHost struct {
	id string
	*simulationRelease
}

// trial is the time that one host has had with one version.
type trial struct {
	healthy   time.Duration
	wentBack  bool
	agentRan  bool     // before the installation
	waivedFor []string // see scopeOf
}

func newJudge(w *world) *judge {
	return &judge{w: w, schedules: map[string]model.PatchSchedule{}, trials: map[onHost]*trial{}, seen: map[*simulationRelease]time.Time{},
		ill: map[*member]time.Duration{}, banned: map[*simulationRelease]string{}, approved: map[consent]bool{}, accepted: map[*simulationRelease]bool{},
		missed: map[onHost]time.Time{}, waived: map[consent]bool{}, takenBack: map[consent]bool{},
		claimed:    map[*member]time.Time{},
		monitoring: monitoring{fired: map[string]int{}}}
}

// noteChange is called before a host gets another version, by any tool.
func (j *judge) noteChange(m *member, name string, n int) {
	all := j.w.archive[name]
	for _, later := range all[n+1:] {
		if t := j.trials[onHost{m.id, later}]; t != nil {
			*t = trial{wentBack: true}
		}
	}
	if key := (onHost{m.id, all[n]}); j.trials[key] == nil || j.trials[key].wentBack {
		j.trials[key] = &trial{agentRan: !m.agentDead}
	}
}

func (j *judge) noteSight(r *simulationRelease) { j.seen[r] = cmp.Or(j.seen[r], time.Now()) }

func (j *judge) noteWithdrawal(m *member, r *simulationRelease) {
	j.missed[onHost{m.id, r}] = cmp.Or(j.missed[onHost{m.id, r}], time.Now())
}

// knownWithdrawn reports whether a host of a platform has found a version withdrawn, in time for the others to hear of it.
func (j *judge) knownWithdrawn(platform string, r *simulationRelease) bool {
	return slices.ContainsFunc(j.w.members, func(m *member) bool {
		at, found := j.missed[onHost{m.id, r}]
		return found && m.platform == platform && time.Since(at) > lag
	})
}

func (j *judge) noteRestore() {
	for _, t := range j.trials {
		t.healthy = 0
		t.waivedFor = nil
	}
	clear(j.approved)
	clear(j.waived)
	if j.source != nil {
		j.incident = &incident{lostURL: true, since: time.Now()}
	}
}

// noteTick credits the versions that a healthy host runs.
func (j *judge) noteTick(m *member) {
	j.ill[m] += tick
	if !m.broken && !m.agentDead {
		j.ill[m] = 0
	}
	if !m.instances[0].healthy() || m.cutOff || j.inIncident(m) && j.incident.accepted == nil {
		return
	}
	old := m.oldCodeOfDB()
	for name, n := range m.versions {
		t := j.trials[onHost{m.id, j.w.archive[name][n]}]
		switch {
		case name != withSiblings(name)[0]: // a source counts once
		case name == kernel && m.needsReboot, slices.Contains(old, name):
		case t.agentRan && m.agentDead:
		default:
			t.healthy += tick
		}
	}
}

// optionsOf returns the present options of a run's schedule, or those with which a person has started it.
func (j *judge) optionsOf(up *model.Upgrade) model.PatchOptions {
	if s := up.Archive.Hosts.Scheduled; s != nil {
		return *j.schedules[s.Schedule].Options
	}
	more := up.Options.More
	return model.PatchOptions{On: more[model.OptionOn], First: more[model.OptionFirst], Bake: more[model.OptionBake],
		Ignore: up.Options.Ignore, HoldAfter: up.Options.HoldAfter, RequireApproval: more[model.OptionRequireApproval] != ""}
}

// matches knows a list of names, or one label.
func (j *judge) matches(selector string, m *member) bool {
	if name, value, isLabel := strings.Cut(selector, "="); isLabel {
		return j.w.Labels[m.id][name] == value
	}
	return slices.Contains(strings.Split(selector, ","), m.id)
}

func (j *judge) covers(o model.PatchOptions, m *member) bool {
	_, isMember := j.w.Members[m.id]
	return isMember && (o.On == "" || j.matches(o.On, m)) && !slices.Contains(o.Exclude, m.id)
}

func (j *judge) firstHosts(o model.PatchOptions) (first []*member) {
	for _, m := range j.w.members {
		if j.covers(o, m) && j.matches(o.First, m) {
			first = append(first, m)
		}
	}
	return first
}

// checkTurn requires that a turn begins in its schedule's present window, and on one of its present hosts.
func (j *judge) checkTurn(up *model.Upgrade, m *member) {
	j.claimed[m] = time.Now()
	j.checkUnheld(up, m)
	if up.Archive.Hosts.Scheduled == nil {
		return
	}
	s := j.schedules[up.Archive.Hosts.Scheduled.Schedule]
	if hours, err := timetext.ParseWindow(s.Window); err != nil || !hours.Open(time.Now()) {
		j.w.fail("%s begins a turn outside the window %s", m.id, s.Window)
	}
	if !j.covers(*s.Options, m) {
		j.w.fail("%s begins a turn of a schedule that no longer has it", m.id)
	}
}

// checkInstall is called before a host installs the updates of its turn.
func (j *judge) checkInstall(m *member, changes []model.PackageChange) {
	runs := j.w.Runs
	i := slices.IndexFunc(runs, func(up *model.Upgrade) bool { return up.TurnOf(m.id) != nil })
	if i < 0 {
		j.w.fail("%s installs without a turn", m.id)
		return
	}
	for _, one := range changes {
		if j.w.archive[one.Name][number(one.To)].defectOn(m) != "" {
			j.badInstalled++
		}
		if why := j.objection(runs[i], m, one.Name, number(one.To)); why != "" {
			j.w.fail("%s gets %s %s, but %s", m.id, one.Name, one.To, why)
		}
	}
}

// objection says why a host must not get a version now, or returns "".
func (j *judge) objection(up *model.Upgrade, m *member, name string, n int) string {
	o, r := j.optionsOf(up), j.w.archive[name][n]
	first, approved := j.firstHosts(o), j.approved[consent{scopeOf(up), r}]
	switch {
	case j.banned[r] != "":
		return j.banned[r]
	case len(up.Archive.Hosts.Packages) > 0 && !slices.Contains(up.Archive.Hosts.Packages, sourceOf(name)):
		return "the operator has asked for other packages"
	case j.guarded(m) && !approved && !slices.Contains(o.Ignore, model.IgnoreUnapproved):
		return "its schedule requires an approval"
	case o.First == "":
		return ""
	case slices.Contains(first, m):
		return j.endsBake(up, m, name)
	case len(first) == 0:
		return "no first host is left"
	case j.w.offered(name) < n && (!m.noRefresh || m.offers[name] < n || j.knownWithdrawn(m.platform, r)):
		return "the vendor has withdrawn it"
	case j.listed(name, n):
		return "it is on the list of withheld versions"
	case (o.HoldAfter > 0 || o.RequireApproval) && !approved:
		return "nobody has approved it"
	case o.RequireApproval && j.takenBack[consent{scopeOf(up), r}]:
		return "it was withheld after its approval"
	}
	if why := j.unproven(up, m, name, n); why != "" {
		return why
	}
	if d := r.defectOn(m); d != "" && !j.accepted[r] && (r.shows || !d.late()) {
		return "it " + string(d)
	}
	return ""
}

// listed reports whether an operator would find a version in `theseus host withhold`.
func (j *judge) listed(name string, n int) bool {
	all, err := j.w.records.View().Withheld()
	if err != nil {
		j.w.fail("read the withheld versions: %v", err)
	}
	return slices.ContainsFunc(all, func(w model.Withheld) bool {
		return sourceOf(w.Package) == sourceOf(name) && (w.Version == "" || number(w.Version) == n)
	})
}

func bakeOf(o model.PatchOptions) time.Duration {
	d, _ := time.ParseDuration(o.Bake) // 0 without the option
	return d
}

func (j *judge) trialOf(m *member, r *simulationRelease) *trial {
	return cmp.Or(j.trials[onHost{m.id, r}], &trial{})
}

// unproven says what the first hosts have yet to show before m may get a version, or returns "".
func (j *judge) unproven(up *model.Upgrade, m *member, name string, n int) string {
	o, r, tried := j.optionsOf(up), j.w.archive[name][n], false
	for _, first := range j.firstHosts(o) {
		has, healthy := first.versions[name] == n, j.trialOf(first, r).healthy
		switch {
		case first.platform != m.platform, first.absent[name]:
		case j.trialOf(first, r).wentBack:
			return first.id + " has gone back from it"
		case has && j.isIllWith(first, r) && !j.brokeInLaterTurn(first, m):
			return first.id + " is ill with it"
		case j.hasBaked(up, first, r):
			tried = true
		case !has && slices.Contains(o.Ignore, model.IgnoreUnproven) && j.cannotTake(first, name, n):
		default:
			return fmt.Sprintf("%s has run it in good health for only %s", first.id, healthy)
		}
	}
	if waited := time.Since(j.seen[r]); !tried && waited < bakeOf(o) && !j.waived[consent{scopeOf(up), r}] {
		return fmt.Sprintf("it is untried, and has waited for only %s", waited)
	}
	return ""
}

func (j *judge) isIllWith(first *member, r *simulationRelease) bool {
	counts := first.broken || j.trialOf(first, r).agentRan
	return counts && j.ill[first] > lag
}

// brokeInLaterTurn reports whether a first host has become ill in an open turn that began after the turn of m. That turn of m
// finishes, because nothing tells such an illness from a restart yet. Two turns that begin within a second have no order.
func (j *judge) brokeInLaterTurn(first, m *member) bool {
	_, isOut := j.w.Estate().Of(first.id)
	began := j.claimed[first]
	return isOut && began.After(j.claimed[m].Add(-time.Second)) && j.ill[first] <= time.Since(began)
}

// cannotTake reports whether a patch of a first host would fail to give it a version.
func (j *judge) cannotTake(first *member, name string, n int) bool {
	held := slices.ContainsFunc(withSiblings(name), func(binary string) bool { return first.onHold[binary] })
	keptBack := name == dependent && first.onHold[dependency]
	return held || keptBack || first.notEnabled || first.noRefresh || first.versions[name] > n || j.w.offered(name) != n
}

// endsBake objects if a schedule replaces a version on a first host before its bake is over, while another host waits for it.
func (j *judge) endsBake(up *model.Upgrade, first *member, name string) string {
	n := first.versions[name]
	if up.Archive.Hosts.Scheduled == nil || j.listed(name, n) {
		return ""
	}
	isIt := func(one model.PackageChange) bool { return one.Name == name && number(one.To) == n }
	for _, other := range j.w.Runs {
		if other.Status() != "working" || other.Archive.Hosts == nil {
			continue
		}
		o := j.optionsOf(other)
		if !slices.Contains(j.firstHosts(o), first) || j.hasBaked(other, first, j.w.archive[name][n]) {
			continue
		}
		for _, m := range j.w.members {
			l := m.lists[other.RunID()]
			if l != nil && m.platform == first.platform && m.versions[name] < n && slices.ContainsFunc(l.changes, isIt) {
				return fmt.Sprintf("version %d still bakes for %s", n, m.id)
			}
		}
	}
	return ""
}
