package catalog

import (
	"slices"
	"strings"
	"testing"
)

func theseus(versions ...string) (items []Item) {
	for _, v := range slices.Backward(versions) {
		items = append(items, Item{Name: "theseus", Version: v, Channel: Stable})
	}
	return items
}

func db(version, from string) Item {
	return Item{Name: "db", Version: version, Channel: Stable, Services: []Service{{Name: "db", Version: version, From: from}}}
}

func hosts(versions ...string) Position {
	names := []string{"n1", "n2", "n3"}[:len(versions)]
	return Position{Theseus: "3.0.5", Services: map[string][]string{"db": versions}, Hosts: map[string][]string{"db": names}}
}

func TestPlan(t *testing.T) {
	quay := theseus("3.0.5", "3.1.1", "3.1.3", "3.2.2", "3.3.4", "3.4.1")
	dbs := []Item{db("3.4", "3.3.x"), db("3.3.4", ">= 3.2.2, < 3.4"), db("3.2.2", "3.1.x"), db("3.1.3", ""), db("3.1.1", "3.0.x")}
	withdrawn := slices.Clone(quay)
	withdrawn[3].Channel = "withdrawn"
	skipping := slices.Clone(quay)
	skipping[0].Reachable = &Reachable{Skips: []string{"3.1"}}
	pair := db("2.0", "1.x")
	pair.Services = append(pair.Services, Service{Name: "proxy", Version: "7.1", From: "7.0.x"})
	for name, c := range map[string]struct {
		at    Position
		items []Item // the first is the target
		want  string
	}{
		"latest patches":      {hosts(), slices.Concat(quay, dbs), "3.0.5>3.1.3 3.1.3>3.2.2 3.2.2>3.3.4 3.3.4>3.4.1"},
		"only stable":         {hosts(), withdrawn, "3.0.5>3.1.1 3.1.1>3.2.2"},
		"skips":               {hosts(), skipping, "3.0.5>3.1.3 3.1.3>3.4.1"},
		"missing line":        {hosts(), slices.Concat(theseus("3.1.3", "3.3.4"), dbs), "no stable package of theseus 3.2.x"},
		"running":             {hosts(), theseus("3.0.5"), "already"},
		"older":               {hosts(), theseus("3.0.4"), "downgrade"},
		"from rules":          {hosts("3.0.5"), slices.Concat(dbs, quay), "3.0.5>3.1.1 3.1.1>3.2.2 3.2.2>3.3.4 3.3.4>3.4"},
		"hosts differ":        {hosts("3.3.4", "3.2.2"), dbs, "3.2.2>3.3.4 3.3.4>3.4"},
		"dead end is avoided": {hosts("1.0"), []Item{db("2.0", "1.1.x"), db("1.2", "1.x"), db("1.1", "1.x")}, "1.0>1.1 1.1>2.0"},
		"gap":                 {hosts("3.0.5"), slices.Delete(slices.Clone(dbs), 2, 3), "reach only 3.1.3; after that, db: 3.3.4 may only follow"},
		"service running":     {hosts("3.4.0"), dbs, "already"},
		"one host is ahead":   {hosts("3.3.4", "3.5"), dbs, "downgrade"},
		"not adopted":         {hosts(), dbs, "no host has adopted db"},
		"second service":      {Position{Services: map[string][]string{"db": {"1.0"}, "proxy": {"6.0"}}}, []Item{pair}, "proxy: 7.1 may only follow"},
	} {
		path, _, err := PlanHops(c.at, c.items[0], c.items)
		var got []string
		for _, h := range path {
			got = append(got, h.From+">"+h.Item.Version)
		}
		if err != nil {
			got = append(got, err.Error())
		}
		if text := strings.Join(got, " "); !strings.Contains(text, c.want) {
			t.Errorf("%s: got %q, want %q", name, text, c.want)
		}
	}
}

func TestHop_PointOfNoReturn(t *testing.T) {
	if got := hosts("3.1.1").Hop(db("3.1.3", "")).OneWay; got != nil {
		t.Errorf("a patch: %q", got)
	}
	if got := hosts("3.1.3").Hop(db("3.2.2", "3.1.x")).OneWay; len(got) != 1 || !strings.Contains(got[0], "its last host") {
		t.Errorf("another line: %q", got)
	}
}

func TestPlan_HostOnOlderVersion(t *testing.T) {
	items := []Item{db("1.7.0", "1.6.x"), db("1.6.1", "1.5.x"), db("1.5.0", "1.4.x")}
	_, _, err := PlanHops(hosts("1.7.0", "1.5.0", "1.7.0"), items[0], items)
	for _, want := range []string{"for n2 (1.5.0): db: 1.7.0 may only follow", "has 1.6.1", "would downgrade n1 (1.7.0), n3 (1.7.0)", "theseus service release db"} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
