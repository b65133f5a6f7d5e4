package service

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestVersions(t *testing.T) {
	for _, c := range []struct {
		name, version string
		images        []string
		restart       bool
		from, to      string
	}{
		{"another version", "1.1", []string{"sha256:aaaaaaaaaa"}, false, "1.0", "1.1"},
		{"a patch", "1.0", []string{"sha256:ffffffffff", "sha256:aaaaaaaaaa"}, false, "1.0 (aaaaaaaa)", "1.0 (ffffffff)"},
		{"a patch from two images", "1.0", []string{"sha256:aaaaaaaaaa", "sha256:bbbbbbbbbb"}, false, "1.0", "1.0 (ffffffff)"},
		{"a restart", "1.0", []string{"sha256:aaaaaaaaaa"}, true, "1.0", "1.0"},
	} {
		up := &model.Upgrade{From: "1.0", Archive: model.Archive{Service: "kv", Version: c.version, Restart: c.restart,
			Services: []model.ServiceBuild{{Name: "kv", Version: c.version, Image: "sha256:ffffffffff"}}}}
		for _, image := range c.images {
			up.Members = append(up.Members, model.Progress{Service: "kv", From: "1.0", Image: image})
		}
		if from, to := Versions(up); from != c.from || to != c.to {
			t.Errorf("%s: %s -> %s, want %s -> %s", c.name, from, to, c.from, c.to)
		}
	}
}

func TestVersions_Debian(t *testing.T) {
	for _, c := range []struct {
		version, deb string
		hosts        []string
		want         string
	}{
		{"1.0", "5:1.0-9+u12", []string{"5:1.0-9+u10", "5:1.0-9+u9"}, "1.0-9+u9 -> 1.0-9+u12"},
		{"1.1", "1.1-1", []string{"1.0-2"}, "1.0-2 -> 1.1-1"},
		{"1.0", "1.0-2", []string{"1.0-1", ""}, "1.0 -> 1.0-2"},
		{"1.0", "1.0-2", []string{"1.0-2"}, "1.0-2 (aaaaaaaa) -> 1.0-2 (ffffffff)"},
		{"1.0", "", []string{"1.0-2"}, "1.0-2 (aaaaaaaa) -> 1.0 (ffffffff)"},
	} {
		up := &model.Upgrade{From: "1.0", Archive: model.Archive{Service: "kv", Version: c.version,
			Services: []model.ServiceBuild{{Name: "kv", Version: c.version, DebVersion: c.deb, Image: "sha256:ffffffffff"}}}}
		for _, deb := range c.hosts {
			up.Members = append(up.Members, model.Progress{Service: "kv", From: "1.0", FromDeb: deb, Image: "sha256:aaaaaaaaaa"})
		}
		if from, to := Versions(up); from+" -> "+to != c.want {
			t.Errorf("got %s -> %s, want %s", from, to, c.want)
		}
	}
}
