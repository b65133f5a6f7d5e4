package estatefile

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
)

// Plan collects the writes that make a cluster match a file. Planning writes nothing.
type Plan struct {
	Prune bool

	puts, removals  []Step
	unlisted        []model.SetupChange
	warnings, notes []string
}

// Step is one change with its write.
type Step struct {
	model.SetupChange
	Admin bool // it needs the role admin
	Write func() error
}

// Put adds a step that comes before all removals.
func (p *Plan) Put(step Step) { p.puts = append(p.puts, step) }

// Remove adds a removal, or only reports it unless the plan prunes.
func (p *Plan) Remove(step Step) {
	if p.Prune {
		p.removals = slices.Insert(p.removals, 0, step)
	} else {
		p.unlisted = append(p.unlisted, step.SetupChange)
	}
}

// Warn adds a warning about an entry.
func (p *Plan) Warn(section, name, text string) {
	p.warnings = append(p.warnings, Title(section, name)+": "+text)
}

// Note adds a remark about an entry that needs no action.
func (p *Plan) Note(section, name, text string) {
	p.notes = append(p.notes, Title(section, name)+": "+text)
}

// Steps returns the steps in the order of writing. Removals come last, so that a renamed blackout leaves no gap, and in
// reverse, so that a schedule goes before the entries that hold it back.
func (p *Plan) Steps() []Step { return slices.Concat(p.puts, p.removals) }

// Result describes the plan.
func (p *Plan) Result() model.SetupResult {
	r := model.SetupResult{Changes: []model.SetupChange{}, Unlisted: append([]model.SetupChange{}, p.unlisted...),
		Warnings: append([]string{}, p.warnings...), Notes: p.notes}
	for _, step := range p.Steps() {
		r.Changes = append(r.Changes, step.SetupChange)
	}
	return r
}

// Write takes the steps until one fails. Its error says how far it has come.
func (p *Plan) Write() error {
	steps := p.Steps()
	for i, step := range steps {
		if err := step.Write(); err != nil {
			return model.Problemf(cmp.Or(model.KindOf(err), model.Conflict), "%s: %v; %d of %d changes were written before it: apply the file again",
				Title(step.Section, step.Name), err, i, len(steps)).About(step.Section, step.Name)
		}
	}
	return nil
}

// Mistake makes a check's refusal name its entry. It returns a fault of the server unchanged.
func Mistake(section, name string, err error) error {
	problem, is := errors.AsType[*model.Problem](err)
	if !is || problem.Kind == model.Unavailable {
		return err
	}
	return model.Problemf(model.Refused, "%s: %v", Title(section, name), err).About(section, name)
}

// NoURL refuses a new receiver or source of alerts that comes without its URL.
func NoURL() error {
	return model.Problemf(model.Refused, "the cluster has no URL for it: put the URL into a file, and name that file with url-file")
}

// Records is a cluster's side of one section.
type Records[T any] struct {
	Have  []T
	After *[]T // optional; receives the entries that the cluster will have
	Limit int  // of entries
	Spare int  // how many of Have make room for new ones
	// Check returns an entry as it would be stored, or its mistake. old is nil for a new one.
	Check func(old *T, want T) (T, error)
	// Stays reports whether an entry is exempt from pruning. It is optional.
	Stays       func(T) bool
	Put, Remove func(T) error
}

func (r Records[T]) keep(entry T) {
	if r.After != nil {
		*r.After = append(*r.After, entry)
	}
}

// Plan adds the steps that turn a cluster's entries into the wanted ones.
func (s Section[T]) Plan(p *Plan, want []T, r Records[T]) error {
	listed := map[string]bool{}
	count := len(r.Have) - r.Spare
	for _, entry := range want {
		name := s.nameOf(entry)
		if listed[name] {
			return Mistake(s.name, name, model.Problemf(model.Refused, "it is listed twice: keep one"))
		}
		listed[name] = true
		change := model.SetupChange{Action: model.SetupAdd, Section: s.name, Name: name}
		var old *T
		if i := slices.IndexFunc(r.Have, func(have T) bool { return s.nameOf(have) == name }); i >= 0 {
			old = &r.Have[i]
			change.Action = model.SetupUpdate
		} else {
			count++
		}
		if old == nil && count > r.Limit {
			return Mistake(s.name, name, model.Problemf(model.Refused, "it would exceed the limit of %d entries: remove others first", r.Limit))
		}
		entry, err := r.Check(old, entry)
		if err != nil {
			return Mistake(s.name, name, err)
		}
		r.keep(entry)
		change.Fields = s.difference(*cmp.Or(old, new(T)), entry)
		if len(change.Fields) > 0 {
			p.Put(Step{SetupChange: change, Admin: s.admin, Write: func() error { return r.Put(entry) }})
		}
	}
	for _, old := range r.Have {
		if !listed[s.nameOf(old)] {
			s.planUnlisted(p, old, r)
		}
	}
	return nil
}

func (s Section[T]) planUnlisted(p *Plan, old T, r Records[T]) {
	if r.Stays != nil && r.Stays(old) {
		r.keep(old)
		return
	}
	change := model.SetupChange{Action: model.SetupRemove, Section: s.name, Name: s.nameOf(old), Fields: s.difference(old, *new(T))}
	p.Remove(Step{SetupChange: change, Admin: s.admin, Write: func() error { return r.Remove(old) }})
	if p.Prune {
		return
	}
	r.keep(old)
	if _, err := r.Check(&old, old); err != nil {
		p.Warn(s.name, change.Name, fmt.Sprintf("it stays, and does not fit the file: %v", err))
	}
}

func (s Section[T]) difference(old, want T) (fields []model.SetupField) {
	before := s.keys(&old)
	for i, k := range s.keys(&want) {
		f := model.SetupField{Key: k.name, From: before[i].value(), To: k.value()}
		if f.From == f.To || k.name == "name" {
			continue
		}
		if k.secret != nil && f.From != "" {
			f.From = "(old secret)"
		}
		if k.secret != nil && f.To != "" {
			f.To = "(new secret)"
		}
		fields = append(fields, f)
	}
	return fields
}
