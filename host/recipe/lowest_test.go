package recipe

import "testing"

func TestTooOld(t *testing.T) {
	for _, c := range []struct {
		recipe, version string
		old             bool
	}{
		{"redis", "5.0.3", true}, {"redis", "6.0.16", false}, {"postgresql", "10.23", true}, {"postgresql", "12.0", false},
		{"galera", "10.3.39-MariaDB", true}, {"galera", "10.11.19-MariaDB", false}, {"zookeeper", "3.4.13-6--1", true},
		{"nginx", "1.9.15", true}, {"nginx", "", false}, {"podman", "0.1", false}, {"", "0.1", false},
	} {
		if got := TooOld(c.recipe, c.version); (got != "") != c.old {
			t.Errorf("%s %s: got %q", c.recipe, c.version, got)
		}
	}
}

func TestLowest_EveryRecipe(t *testing.T) {
	for _, name := range Names() {
		if _, has := lowest[name]; !has && name != "podman" && name != "generic" {
			t.Errorf("%s has no lowest version", name)
		}
	}
}
