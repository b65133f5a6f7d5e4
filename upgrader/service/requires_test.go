package service

import (
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestCompanionFindings(t *testing.T) {
	members := map[string]model.Member{"app": {ID: "app", Name: "app"}}
	for name, version := range map[string]string{"new": "16.2", "old": "15.20", "mute": ""} {
		members[name] = model.Member{ID: name, Name: name, Services: []model.Instance{{Service: "pg", Version: version}}}
	}
	recorded := map[string]any{"pg": "16.0.0", "mq": "3.1.0", "old-mq": "2.0.0"}
	for name, c := range map[string]struct {
		companion, versions string
		on, want            []string // want has the member and the measured version of each finding
	}{
		"every instance":          {"pg", ">= 16", nil, []string{"mute:", "old:15.20"}},
		"the selected ones":       {"pg", ">= 16", []string{"app", "new"}, nil},
		"none is selected":        {"pg", ">= 15", []string{"app"}, []string{"mute:"}},
		"recorded in the profile": {"mq", "3.x", nil, nil},
		"recorded as too old":     {"old-mq", "3.x", nil, []string{":2.0.0"}},
		"unknown":                 {"cache", "1.x", nil, []string{":not set"}},
	} {
		var got []string
		ranges := map[string]string{c.companion: c.versions}
		for _, f := range companionFindings(ranges, members, model.Options{On: c.on}, recorded) {
			got = append(got, f.Member+":"+f.Measured)
		}
		if !slices.Equal(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
