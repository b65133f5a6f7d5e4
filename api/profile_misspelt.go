package api

import (
	"encoding/json"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// checkSpelling refuses an unknown field that looks like a misspelling of a field missing from the body,
// because its value would be lost. Other unknown fields are dropped, since newer Digital Rebar clients send
// some.
func checkSpelling(body map[string]json.RawMessage) error {
	unknown := slices.Sorted(maps.Keys(body))
	var missing []string
	for field := range reflect.TypeFor[model.Profile]().Fields() {
		before := len(unknown)
		unknown = slices.DeleteFunc(unknown, func(key string) bool { return strings.EqualFold(key, field.Name) })
		if len(unknown) == before {
			missing = append(missing, field.Name)
		}
	}
	for _, key := range unknown {
		for _, field := range missing {
			if natural.Resembles(strings.ToLower(strings.TrimSpace(key)), strings.ToLower(field)) {
				return model.Problemf(model.Malformed, "read the body as JSON: unknown field %.64q: did you mean %q? Nothing was changed", key, field)
			}
		}
	}
	return nil
}
