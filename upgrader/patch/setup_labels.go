package patch

import (
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

// labels plans the labels, and puts them into the picture for the later sections.
func (a *applying) labels() error {
	wanted := map[string]model.Labels{} // by ID
	ids := map[string]string{}
	for id, m := range a.p.Members {
		ids[m.Name] = id
	}
	names := natural.Sorted(slices.Collect(maps.Keys(ids)))
	for _, name := range slices.Sorted(maps.Keys(a.want.Labels)) {
		if ids[name] == "" {
			return estatefile.Mistake(model.SectionLabels, name, model.Problemf(model.NotFound,
				"there is no such host%s: `theseus host list` names the hosts", hint(natural.Nearest(name, names))))
		}
		wanted[ids[name]] = a.want.Labels[name]
	}
	all := map[string]model.Labels{}
	for _, name := range names {
		id := ids[name]
		after, err := a.labelHost(name, a.p.Labels[id], wanted[id])
		if err != nil {
			return estatefile.Mistake(model.SectionLabels, name, err)
		}
		all[id] = after
		a.relabels = a.relabels || !maps.Equal(after, a.p.Labels[id])
	}
	a.p.Labels = all
	return nil
}

// labelHost plans the labels of one host, and returns those that it will have.
func (a *applying) labelHost(host string, have, want model.Labels) (model.Labels, error) {
	if _, err := describeLabels(want, nil); len(want) > 0 && err != nil {
		return nil, model.Problemf(model.Malformed, "%v", err)
	}
	both := model.Labels{}
	maps.Copy(both, have)
	maps.Copy(both, want)
	if len(both) > label.Limit {
		return nil, model.Problemf(model.Refused, "a host may have %d labels: remove some with `theseus host label HOST NAME-`", label.Limit)
	}
	update := model.SetupChange{Action: model.SetupUpdate, Section: model.SectionLabels, Name: host}
	removal := model.SetupChange{Action: model.SetupRemove, Section: model.SectionLabels, Name: host}
	set := model.Labels{}
	var remove []string
	for _, name := range slices.Sorted(maps.Keys(both)) {
		field := model.SetupField{Key: name, From: have[name], To: want[name]}
		switch field.To {
		case field.From:
		case "":
			remove = append(remove, name)
			removal.Fields = append(removal.Fields, field)
		default:
			set[name] = field.To
			update.Fields = append(update.Fields, field)
		}
	}
	if len(set) > 0 {
		a.plan.Put(estatefile.Step{SetupChange: update, Write: func() error { return a.Label(a.ctx, []string{host}, set, nil) }})
	}
	if len(remove) > 0 {
		a.plan.Remove(estatefile.Step{SetupChange: removal, Write: func() error { return a.Label(a.ctx, []string{host}, nil, remove) }})
	}
	if a.plan.Prune {
		return want, nil
	}
	return both, nil
}
