package unit

import (
	"context"
	"maps"
	"slices"
)

// Companion is another unit that a restart of the service stops: one that depends on it, or a
// socket, timer or path unit that would start it again too early.
type Companion struct {
	Name    string `json:"name"`
	Trigger bool   `json:"trigger,omitempty"`
	// Unsteady marks a unit that was not active yet, such as a running job, or that has died recently. Such a
	// unit is started again, but is allowed to fail.
	Unsteady bool `json:"unsteady,omitempty"`
	// Early marks a unit that an outage has stopped, and that must start before the service.
	Early bool `json:"early,omitempty"`
}

// Survey is the effect that a restart of the service would have now.
type Survey struct {
	Companions []Companion // sorted by name
	Hazards    []Hazard
}

// stopsWith lists the dependency types through which systemd propagates a stop.
var stopsWith = []string{"RequiredBy", "RequisiteOf", "BoundBy", "ConsistsOf", "PropagatesStopTo"}

// Survey asks systemd which other units a restart of the service would stop, and what could go wrong. It
// changes nothing.
func (u Unit) Survey(ctx context.Context) (s Survey, err error) {
	ctx, b, end := u.session(ctx)
	defer end()
	g := group{}
	own, err := g.add(ctx, b, u.Name)
	if err != nil {
		return s, err
	}
	triggers := own.units("TriggeredBy")
	for _, name := range triggers {
		if _, err := g.add(ctx, b, name); err != nil {
			return s, err
		}
	}
	if s.Hazards, err = b.startHazards(ctx, own); err != nil {
		return s, err
	}
	s.Hazards = append(s.Hazards, g.hazards(own, own)...)
	related := b.graph(ctx)
	for _, name := range slices.Sorted(maps.Keys(g)) {
		p := g[name]
		if name == own.name() || p.stopped() || p.in("deactivating") || related.servesOneConnection(p) {
			continue
		}
		c := Companion{Name: name, Trigger: slices.Contains(triggers, name), Unsteady: !p.steady()}
		s.Companions = append(s.Companions, c)
		s.Hazards = append(s.Hazards, g.hazards(p, own)...)
	}
	return s, related.err
}

// Again merges the current companions with those of an earlier stop, which may still be down. It drops units
// that no longer exist, and after a reboot also units that a boot does not start.
func (u Unit) Again(ctx context.Context, now, earlier []Companion, rebooted bool) ([]Companion, error) {
	ctx, b, end := u.session(ctx)
	defer end()
	for _, c := range earlier {
		p, err := b.properties(ctx, c.Name)
		if err != nil {
			return nil, err
		}
		if p.text("LoadState") == "loaded" && (!rebooted || len(p.units("WantedBy"))+len(p.units("RequiredBy")) > 0) {
			now = append(slices.DeleteFunc(now, func(other Companion) bool { return other.Name == c.Name }), c)
		}
	}
	return now, nil
}

// group holds a service and all units that stop with it, by name.
type group map[string]properties

// add adds a unit and the units that stop with it. It follows inactive units too, because systemd propagates
// a stop through them.
func (g group) add(ctx context.Context, b *bus, name string) (properties, error) {
	if p, has := g[name]; has {
		return p, nil
	}
	p, err := b.properties(ctx, name)
	if err != nil {
		return nil, err
	}
	g[p.name()] = p
	for _, other := range p.units(stopsWith...) {
		if _, err := g.add(ctx, b, other); err != nil {
			return nil, err
		}
	}
	return p, nil
}
