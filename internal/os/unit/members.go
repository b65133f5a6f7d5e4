package unit

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/shellword"
)

// This file finds the units that an outage of a service must keep stopped.

// Members are the units of a service: its own, those that run its code, those to which systemd passes a stop of any
// of these on, and the triggers of all. The lists are sorted, and a template stands for its instances.
type Members struct {
	Own  string   `json:"own"`  // the real name of the service's own unit
	Held []string `json:"held"` // with Own
	// Shared are templates of which a service's own unit is an instance. Their hold would apply to that unit too, so
	// only their known instances are held. The others are observed.
	Shared []string `json:"shared,omitempty"`
	// Needed are the held units that must start with the service's own: its triggers, and units that precede it.
	Needed []string `json:"needed,omitempty"`
}

// All returns the names to observe.
func (m Members) All() []string { return slices.Concat(m.Held, m.Shared) }

// Has reports whether a unit is a member, or an instance of one.
func (m Members) Has(name string) bool {
	template, _ := splitInstance(name)
	return slices.Contains(m.All(), name) || slices.Contains(m.All(), template)
}

// With adds units that have a hold already. They stay members until the outage ends.
func (m Members) With(held []string) Members {
	m.Held = slices.Compact(slices.Sorted(slices.Values(slices.Concat(m.Held, held))))
	return m
}

// Launch is what a unit's start and stop would run.
type Launch struct {
	Commands [][]string // the program and the arguments of each Exec line, with $VARIABLES not expanded
	Dir      string
	Env      []string
	EnvFiles []string // these files may be missing, and their names may be glob patterns
}

// Clues tell Members what systemd cannot know about a service.
type Clues struct {
	Runs    func(Launch) bool // reports whether a unit would run the service's code
	Running []string          // the units whose processes run that code now
	Others  []string          // the real names of the units of the host's other services
}

// Members loads every unit of the host, and returns those of the service with the obstacles to their stop and their
// hold. It changes nothing.
func (h DataHold) Members(ctx context.Context, u Unit, clues Clues) (Members, []Hazard, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	own, err := b.properties(ctx, u.Name)
	if err != nil {
		return Members{}, nil, err
	}
	all, err := b.catalog(ctx, own.name())
	if err != nil {
		return Members{}, nil, err
	}
	s := newSearch(b.graph(ctx, append(all, own)...))
	s.add(own.name())
	dependents := maps.Clone(s.found)
	for _, p := range all {
		if !Exempt(p.name()) && clues.Runs(p.launch()) {
			s.add(p.name())
		}
	}
	for _, name := range clues.Running {
		s.add(name)
	}

	m := s.members(own, clues.Others)
	var hazards []Hazard
	for _, name := range slices.Sorted(maps.Keys(s.found)) {
		p := s.found[name]
		if m.Has(name) {
			hazards = append(hazards, h.obstacles(p)...)
		}
		// Survey has the hazards of the dependents.
		if dependents[name] == nil && p.needsStop() && !s.servesOneConnection(p) {
			hazards = append(hazards, s.found.stopHazards(p, own)...)
		}
	}
	return m, slices.Compact(hazards), s.err
}

// Exempt reports whether a unit belongs to no service, whatever it runs: it is one of Theseus, or it starts the logins
// and jobs of all users.
func Exempt(name string) bool {
	prefix, _, _ := strings.Cut(strings.TrimSuffix(name, ".service"), "@")
	shared := []string{"cron", "crond", "cronie", "anacron", "atd", "ssh", "sshd", "getty", "serial-getty", "user"}
	return OfTheseus(name) || slices.Contains(shared, prefix)
}

// OfTheseus reports whether a unit runs theseusd, its root helper, a patch or a migration.
func OfTheseus(name string) bool {
	return name == "theseusd.service" || strings.HasPrefix(name, "theseus-")
}

var execSettings = []string{
	"ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost", "ExecReload", "ExecStopPre", "ExecStop", "ExecStopPost",
}

func (p properties) launch() Launch {
	l := Launch{Dir: strings.TrimLeft(p.text("WorkingDirectory"), "!-"), Env: get[[]string](p, "Environment")}
	for _, setting := range execSettings {
		for _, row := range p.rows(setting) {
			args := field[[]string](row, 1) // the first is the program's name, which "@" can change
			l.Commands = append(l.Commands, append([]string{field[string](row, 0)}, args[min(1, len(args)):]...))
		}
	}
	for _, row := range p.rows("EnvironmentFiles") {
		l.EnvFiles = append(l.EnvFiles, field[string](row, 0))
	}
	return l
}

// search collects members.
type search struct {
	*graph
	// followers has, for each unit, the units that name it as a cause of their stop or as the unit that they trigger.
	// The inverse properties lack those that systemd had not loaded when it was asked.
	followers map[string][]string
	found     group
}

func newSearch(g *graph) search {
	s := search{graph: g, followers: map[string][]string{}, found: group{}}
	for name, p := range g.units {
		for _, other := range append(p.units(stoppedBy...), p.triggers()...) {
			s.followers[other] = append(s.followers[other], name)
		}
	}
	return s
}

// triggers returns the units that a trigger starts. A socket with Accept=yes starts instances of its namesake.
func (p properties) triggers() []string {
	if !p.flag("Accept") {
		return p.units("Triggers")
	}
	prefix, _, _ := strings.Cut(strings.TrimSuffix(p.name(), ".socket"), "@")
	return append(p.units("Triggers"), prefix+"@"+sampleInstance+".service")
}

// add adds a unit, its triggers, and the units that stop with them.
func (s search) add(name string) {
	p := s.unit(name)
	if p == nil || s.found[p.name()] != nil {
		return
	}
	s.found[p.name()] = p
	next := slices.Concat(p.units(stopsWith...), p.units("TriggeredBy"), s.followers[p.name()])
	for _, alias := range p.units("Names") {
		next = append(next, s.followers[alias]...)
	}
	if s.servesOneConnection(p) {
		template, _ := splitInstance(p.name())
		next = append(next, instantiate(template, sampleInstance))
	}
	for _, other := range next {
		s.add(other)
	}
}

func (s search) members(own properties, others []string) Members {
	m := Members{Own: own.name()}
	var shared []string
	for _, name := range append([]string{own.name()}, others...) {
		template, _ := splitInstance(name)
		shared = append(shared, template)
	}
	for name, p := range s.found {
		template, instance := splitInstance(name)
		switch {
		case !p.is("service", "socket", "timer", "path", "mount", "automount"): // the others start no process
		case s.servesOneConnection(p): // its template's hold covers it
		case instance != sampleInstance:
			m.Held = append(m.Held, name)
		case slices.Contains(shared, template):
			m.Shared = append(m.Shared, template)
		default:
			m.Held = append(m.Held, template)
		}
	}
	m.Needed = s.needed(own, others)
	// The hold of a template covers its idle instances, which come and go with each request for them.
	all := slices.Clone(m.Held)
	m.Held = slices.DeleteFunc(m.Held, func(name string) bool {
		template, instance := splitInstance(name)
		covered := instance != "" && slices.Contains(all, template)
		return covered && s.found[name].stopped() && !slices.Contains(m.Needed, name)
	})
	slices.Sort(m.Held)
	slices.Sort(m.Shared)
	return m
}

// needed returns the members that own requires or follows, directly or through other members. Another service's unit
// starts only in that service's own step.
func (s search) needed(own properties, others []string) []string {
	names := []string{own.name()}
	for i := 0; i < len(names); i++ {
		for _, name := range s.found[names[i]].units("Requires", "Requisite", "BindsTo", "After", "TriggeredBy") {
			if s.found[name] != nil && !slices.Contains(names, name) && !slices.Contains(others, name) {
				names = append(names, name)
			}
		}
	}
	return slices.Sorted(slices.Values(names[1:]))
}

// needsStop reports whether a stop would end anything. A finished setup job is left alone, since its next start would
// repeat the setup.
func (p properties) needsStop() bool {
	finished := p.text("SubState") == "exited" && len(p.rows("ExecStop")) == 0 && len(p.processes()) == 0
	return !p.stopped() && !finished
}

// stopHazards returns the reasons why a unit that does not depend on own cannot be stopped and started with it.
func (g group) stopHazards(p, own properties) (found []Hazard) {
	for _, h := range g.hazards(p, own) {
		if !h.Possible {
			found = append(found, h)
		}
	}
	if p.refusesStop() {
		found = append(found, Hazard{What: p.name() + ", which stops with " + own.name() + ", has RefuseManualStop=yes",
			Remedy: "remove that setting with `systemctl edit " + shellword.Quote(p.name()) + "`"})
	}
	return found
}

// Dependents returns the unit and the loaded units that stop with it.
func (u Unit) Dependents(ctx context.Context) (Members, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	g := group{}
	own, err := g.add(ctx, b, u.Name)
	return Members{Own: own.name(), Held: slices.Sorted(maps.Keys(g))}, err
}

// AddRunning adds the members that run to the companions of a stop.
func (u Unit) AddRunning(ctx context.Context, companions []Companion, m Members) ([]Companion, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	running, err := b.running(ctx, m)
	if err != nil {
		return nil, err
	}
	g := b.graph(ctx, running...)
	for _, p := range running {
		known := slices.ContainsFunc(companions, func(c Companion) bool { return c.Name == p.name() })
		if known || p.name() == m.Own || p.in("deactivating") || g.servesOneConnection(p) {
			continue
		}
		mayEnd := p.is("service") && g.duty(p) != Always
		companions = append(companions, Companion{Name: p.name(), Unsteady: mayEnd || !p.steady()})
	}
	for i, c := range companions {
		companions[i].Early = !c.Trigger && slices.Contains(m.Needed, c.Name)
	}
	return companions, g.err
}

// servesOneConnection reports whether a socket with Accept=yes has started a unit, which nothing else can start again.
// It goes by the name, because systemd forgets that trigger at a reload.
func (g *graph) servesOneConnection(p properties) bool {
	template, instance := splitInstance(p.name())
	socket := strings.TrimSuffix(template, "@.service") + ".socket"
	return p.is("service") && instance != "" && instance != sampleInstance && g.unit(socket).flag("Accept")
}

// running returns the members that need a stop.
func (b *bus) running(ctx context.Context, m Members) (running []properties, err error) {
	loaded, err := b.loaded(ctx, m.All())
	if err != nil {
		return nil, err
	}
	var names []string
	for _, u := range loaded {
		if !idle(u) {
			names = append(names, u.Name)
		}
	}
	slices.Sort(names)
	all, err := b.propertiesOfAll(ctx, names)
	for _, p := range all {
		if p.needsStop() {
			running = append(running, p)
		}
	}
	return running, err
}
