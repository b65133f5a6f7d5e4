package patch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// Label sets and removes labels on the named hosts, on all of them or on none. Runs that have started keep their hosts.
func (s *Service) Label(ctx context.Context, names []string, set model.Labels, remove []string) error {
	changes, err := describeLabels(set, remove)
	if err != nil {
		return model.Problemf(model.Malformed, "%v", err)
	}
	if len(names) == 0 {
		return model.Problemf(model.Malformed, "name at least one host")
	}
	p, err := s.Look()
	if err != nil {
		return err
	}
	ids, err := findAll(p, names)
	if err != nil {
		return err
	}
	for _, name := range remove {
		if !slices.ContainsFunc(ids, func(id string) bool { return p.Labels[id][name] != "" }) {
			return model.Problemf(model.NotFound, "there is no label %s on %s, so nothing was changed: `theseus host list` shows the labels",
				name, rollout.Names(ids, p.Members))
		}
	}
	note := "labelled " + rollout.Names(ids, p.Members) + ": " + strings.Join(changes, " ")
	err = s.Propose(ctx, fsm.OpHostsLabel, fsm.HostsLabel{Members: ids, Set: set, Remove: remove, Note: note})
	if errors.Is(err, fsm.ErrInvalid) {
		return model.Problemf(model.Refused, "a host may have %d labels: remove some with `theseus host label HOST NAME-`", label.Limit)
	}
	return err
}

// describeLabels checks a change of labels, and returns it as the CLI takes it.
func describeLabels(set model.Labels, remove []string) (changes []string, err error) {
	if len(set)+len(remove) == 0 || max(len(set), len(remove)) > label.Limit {
		return nil, fmt.Errorf("give 1 to %d labels to set or to remove", label.Limit)
	}
	for _, name := range slices.Sorted(maps.Keys(set)) {
		if err := cmp.Or(label.CheckWord(name), label.CheckWord(set[name])); err != nil {
			return nil, err
		}
		changes = append(changes, name+"="+set[name])
	}
	for _, name := range remove {
		if err := label.CheckWord(name); err != nil {
			return nil, err
		}
		if set[name] != "" {
			return nil, fmt.Errorf("the label %s is both set and removed: leave one out", name)
		}
		changes = append(changes, name+"-")
	}
	return changes, nil
}
