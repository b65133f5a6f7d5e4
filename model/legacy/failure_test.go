package legacy

import (
	"cmp"
	"slices"
	"testing"
)

func TestFailure(t *testing.T) {
	for stored, want := range map[string][]string{
		`a has failed; the log of a.service has "Error: x; y" and ends with "^^^"; changed packages: 7; the host is healthy again`: {
			"a has failed", "a.service: Error: x; y"},
		`a has failed; the log of a.service ends with "no queue"; no undo of a (a new series; see host.yaml); then b failed`: {
			"a has failed; then b failed", "a.service: no queue"},
		`a has failed; the log of a.service has "Error: cut sh...`: {"a has failed", "a.service: Error: cut sh..."},
		"no package was changed":                                   {"no package was changed"},
	} {
		f := Failure(stored)
		got := []string{f.Cause}
		for _, log := range f.Logs {
			got = append(got, log.Unit+": "+cmp.Or(log.Cause, log.End))
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %q, want %q", stored, got, want)
		}
	}
}

func TestShownLine(t *testing.T) {
	for stored, want := range map[string]string{
		"n1: claimed":                 "",
		"rolling":                     "",
		"n1: turn granted, attempt 1": "",
		"n1: turn granted, attempt 2": "n1: attempt 2",
		"n1: passed its trial run, commands replayed: 11":          "n1: passed its trial run",
		"n1: undoes 3 packages, because a has failed":              "n1: undoes 3 packages",
		"fill: failed on n1: run failed (exit status 1): oops":     "fill: failed on n1",
		"started by eve: bake 1m, requireApproval true":            "started by eve: bake 1m, with an approval",
		"eve has approved jq=1.6 (list 5fa56aaf)":                  "eve has approved jq=1.6",
		"n2: it could not be checked: context canceled":            "n2: it could not be checked: it has stopped answering",
		"failed: n1: it died":                                      "failed",
		"n1: warning: port 22 is closed; warning: a route is gone": "n1: warning: port 22 is closed; warning: a route is gone",
	} {
		if got := ShownLine(stored); got != want {
			t.Errorf("%q is shown as %q, want %q", stored, got, want)
		}
	}
}
