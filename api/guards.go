package api

import (
	"encoding/json"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
)

// guarded adds the field warnings to the answer of a write that takes hosts or versions out from under a guard:
// a first host, an approval, a blackout, an alert or a withheld version.
func (a *API) guarded(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		// A failed read must not refuse the write, which may be the repair of the cluster.
		lost, unknown := a.Hosts.WatchGuards()
		status, body, err := next(h, r)
		if err != nil {
			return status, body, err
		}
		var warnings []string
		if unknown == nil {
			warnings, unknown = lost()
		}
		if unknown != nil {
			warnings = []string{"it is unknown whether this has ended a guard (" + unknown.Error() + "): see `theseus export`"}
		}
		if len(warnings) == 0 {
			return status, body, nil
		}
		fields, err := withWarnings(body, warnings)
		return status, fields, err
	}
}

// withWarnings returns the fields of a body that is an object, and the warnings as one more.
func withWarnings(body any, warnings []string) (fields map[string]json.RawMessage, err error) {
	raw, err := rest.Rendered(body)
	if err != nil {
		return nil, err
	}
	if err := json.Unmarshal(raw, &fields); err != nil {
		return nil, err
	}
	fields["warnings"], err = json.Marshal(warnings)
	return fields, err
}
