package api

import (
	"encoding/json"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// eventFilter selects events, in Digital Rebar's syntax: TYPE.ACTION.KEY, where each part is * or a comma-separated
// list. A condition on a field of the object may follow.
type eventFilter struct {
	types, actions, keys []string                            // nil: any
	objects              map[string]func(object []byte) bool // by type; nil: any
	since                uint64                              // the log index at which the client registered this filter
}

// parseFilter parses a filter. Keys may contain dots: everything before the field condition is the key.
func (a *API) parseFilter(input string) (f eventFilter, err error) {
	parts := strings.SplitN(input, ".", 3)
	if len(parts) < 3 {
		return f, malformedFilter(input)
	}
	f.types, f.actions = filterPart(parts[0]), filterPart(parts[1])
	key := parts[2]
	if name, value, some := strings.Cut(key, "="); some {
		i := strings.LastIndex(name, ".")
		if i < 0 {
			return f, malformedFilter(input)
		}
		key = name[:i]
		if f.objects, err = a.objectsWith(f.types, name[i+1:], value); err != nil {
			return f, err
		}
	}
	if parts[0] == "" || parts[1] == "" || key == "" {
		return f, malformedFilter(input)
	}
	f.keys = filterPart(key)
	return f, nil
}

func malformedFilter(input string) error {
	return model.Problemf(model.Malformed, "filter %q: expected TYPE.ACTION.KEY, such as profiles.update.* or *.*.*, or TYPE.ACTION.KEY.FIELD=VALUE", input)
}

// objectsWith returns a field filter for each of the types that has the field. nil types means all.
func (a *API) objectsWith(types []string, name, value string) (map[string]func([]byte) bool, error) {
	var refused error = model.Problemf(model.Malformed, "filter by %s=%s: events of the types %q have no fields to filter by: name one of the cluster's own event types", name, value, types)
	fits := map[string]func([]byte) bool{}
	for _, k := range a.eventKinds {
		if types != nil && !slices.Contains(types, k.List.Name) {
			continue
		}
		f, err := k.List.Filter(name, value)
		if err != nil {
			refused = err
			continue
		}
		fits[k.List.Name] = f
	}
	if len(fits) == 0 {
		return nil, refused
	}
	return fits, nil
}

func filterPart(input string) []string {
	all := strings.Split(input, ",")
	if slices.Contains(all, "*") {
		return nil
	}
	return all
}

// names reports whether e's type, action and key match. It does not need e's object.
func (f eventFilter) names(e model.Event) bool {
	return (f.types == nil || slices.Contains(f.types, e.Type)) &&
		(f.actions == nil || slices.Contains(f.actions, e.Action)) &&
		(f.keys == nil || slices.Contains(f.keys, e.Key))
}

// fits reports whether e's object matches as well.
func (f eventFilter) fits(e model.Event) bool {
	if f.objects == nil {
		return true
	}
	fits := f.objects[e.Type]
	raw, err := json.Marshal(e.Object)
	return fits != nil && err == nil && fits(raw)
}
