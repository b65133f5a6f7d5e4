package redis

import (
	"errors"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
)

// infoOf returns the INFO of a version of Redis, or of Valkey if it begins with a v.
func infoOf(version string) fields {
	if version, valkey := strings.CutPrefix(version, "v"); valkey {
		return fields{"redis_version": "7.2.4", "valkey_version": version}
	}
	return fields{"redis_version": version}
}

func TestBarredAmong(t *testing.T) {
	for group, want := range map[string]string{ // the primary comes first
		"7.0.15 8.0.2 7.0.11":  "8.0.2",
		"7.0.11 7.0.15 7.0.11": "",
		"7.0.15 8.0.2 8.0.3":   "",
		"8.2.0 8.10.0 8.2.1":   "8.10.0",
		"7.0.15 v8.1.1 7.0.15": "v8.1.1",
		"7.2.5 v8.1.1 7.2.5":   "",
		"7.0.15 v8.1.1 8.0.2":  "8.0.2",
		"v8.1.1 8.0.2":         "8.0.2",
		"v7.2.8 v8.1.1 v8.0.1": "",
		"v8.1.1 v9.0.0 v8.1.1": "v9.0.0",
		"7.2.5 v9.0.0 7.4.1":   "7.4.1 v9.0.0",
	} {
		versions, replicas := strings.Fields(group), map[string]fields{}
		for _, v := range versions[1:] {
			replicas[v] = infoOf(v)
		}
		got := slices.Sorted(maps.Keys(barredAmong(infoOf(versions[0]), replicas)))
		if strings.Join(got, " ") != want {
			t.Errorf("%s: barred %q, want %q", group, got, want)
		}
	}
}

func TestBarred_SentinelsChoice(t *testing.T) {
	b := barred{"new:1": "too new"}
	for replicas, want := range map[string]struct{ noneLeft, atRisk bool }{
		"new=5 old=5":               {false, true},
		"new=1 old=5":               {false, true},
		"new=1000000001 old=5":      {false, false},
		"new=0 old=5":               {false, false},
		"new=1000000005 old=0":      {true, true},
		"new=1000000005 old=5,down": {true, true},
	} {
		reasons, err := b.againstEach(seen(replicas)), b.checkPriorities(seen(replicas))
		if (len(reasons) > 0) != want.noneLeft || (err != nil) != want.atRisk {
			t.Errorf("%s: %q, %v", replicas, reasons, err)
		}
	}
}

func TestBarred_MayStrand(t *testing.T) {
	b := barred{"new:1": "too new"}
	env := map[string]string{}
	in := driver.NewInstance(recipe.Launch{}, func(key string) string { return env[key] }, nil)
	if _, err := b.leavingOne(in, seen("new=5 old=0")); !errors.Is(err, driver.ErrStrands) {
		t.Errorf("in a run: got %v", err)
	}
	env[recipe.MayStrandKey] = "yes"
	for replicas, want := range map[string]int{"new=5 old=0": 0, "new=5 old=9": 1} {
		if left, err := b.leavingOne(in, seen(replicas)); len(left) != want || err != nil {
			t.Errorf("%s in a maintenance: got %v, %v", replicas, left, err)
		}
	}
}

func TestHandOver_OldPrimary(t *testing.T) {
	for instance, refused := range map[string]bool{"master 6.0.16": true, "slave 6.0.16": false, "master 6.2.0": false, "master v8.1.1": false} {
		role, version, _ := strings.Cut(instance, " ")
		info := infoOf(version)
		info["role"] = role
		if err := info.checkHandOver(); (err != nil) != refused {
			t.Errorf("%s: got %v", instance, err)
		}
		if !refused {
			continue
		}
		if err := handOver(t.Context(), &server{state: info}); err == nil || !strings.Contains(err.Error(), "needs Redis 6.2") {
			t.Errorf("%s: the hand-over ends with %v", instance, err)
		}
	}
}
