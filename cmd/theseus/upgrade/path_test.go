package upgrade

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/staging/catalog"
)

func TestPath_ResumesFromRecord(t *testing.T) {
	var items []catalog.Item
	for _, v := range []string{"1.3.0", "1.2.0", "1.1.1", "1.1.0"} {
		items = append(items, catalog.Item{Name: "theseus", Version: v, Channel: catalog.Stable, SHA256: v})
	}
	record := func(status, to string) client.Upgrade {
		return client.Upgrade{Status: status, From: "1.0.0", To: to, Archive: "sha256:" + to}
	}
	for name, c := range map[string]struct {
		record client.Upgrade
		want   string
	}{
		"staged":                {record("staged", "1.1.1"), "1.1.1 1.2.0"},
		"failed":                {record("failed", "1.1.1"), "1.1.1 1.2.0"},
		"running, older patch":  {record("working", "1.1.0"), "1.1.0 1.2.0"},
		"finished":              {record("finished", "1.1.0"), "1.1.0 1.2.0"},
		"failed and superseded": {record("failed", "1.1.0"), "unstage"},
		"another build":         {client.Upgrade{Status: "staged", To: "1.1.1", Archive: "sha256:other"}, "unstage"},
		"past the target":       {record("finished", "1.3.0"), "rollback"},
		"of a service":          {client.Upgrade{Status: "working", Service: "kv", To: "1.1.1"}, "kv 1.1.1 already exists (working)"},
		"completed":             {client.Upgrade{Status: "finished", Service: "kv", Completed: true}, "1.1.1 1.2.0"},
	} {
		p, err := hopPath{record: &c.record}.plan(catalog.Position{Theseus: "1.0.0"}, items[1], items)
		var versions []string
		for _, h := range p.hops {
			versions = append(versions, h.Item.Version)
		}
		if got := strings.Join(versions, " "); err == nil && got != c.want || err != nil && !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %q, %v; want %q", name, got, err, c.want)
		}
	}
}
