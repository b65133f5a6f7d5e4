package driver

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model/manifest"
)

func instance(env map[string]string, stdout *strings.Builder) *Instance {
	return NewInstance(recipe.Launch{}, func(key string) string { return env[key] }, stdout)
}

func TestRun_Probes(t *testing.T) {
	failure := errors.New("down")
	for _, c := range []struct {
		state                    State
		err                      error
		healthy, version, leader int
	}{
		{State{"1.0", true}, nil, 0, 0, 0},
		{State{"1.0", false}, nil, 0, 0, exitNo},
		{State{"1.0", true}, failure, exitNo, 0, 0},
		{State{}, failure, exitNo, exitNo, exitUnknown},
	} {
		d := Driver{Probe: func(context.Context, *Instance) (State, error) { return c.state, c.err }}
		for command, want := range map[manifest.Command]int{manifest.Healthy: c.healthy, manifest.RunningVersion: c.version, manifest.Leader: c.leader, manifest.Drain: exitUnknown} {
			if got, _ := d.run(t.Context(), instance(nil, new(strings.Builder)), command); got != want {
				t.Errorf("%s with %+v, %v: exit code %d, want %d", command, c.state, c.err, got, want)
			}
		}
	}
}

func TestUsing_NamesOriginsAndHidesSecrets(t *testing.T) {
	in := instance(map[string]string{"THESEUS_SERVICE": "db", "PORT": "7"}, nil)
	in.Setting("PORT", Found{"5", "db.conf"})
	in.Setting("HOST", Found{"", "db.conf"}, Default("localhost"))
	in.Secret("PASSWORD", Found{"hunter2", "db.conf"})
	in.Setting("USER")
	const want = "refused *** (PORT=7 from /etc/theseus/services/db.env; HOST=localhost from the default; PASSWORD from db.conf; USER is not set)"
	if got := in.message(in.Using(errors.New("refused\nhunter2"), "PORT", "HOST", "PASSWORD", "USER")); got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestPreference(t *testing.T) {
	for done, want := range map[string][3]int{"": {0, 1, 2}, "0": {0, 0, 2}, "1": {0, 1, 2}, "2": {0, 0, 2}} {
		in := instance(map[string]string{"THESEUS_SUCCESSORS": "192.0.2.3 192.0.2.2", "THESEUS_DONE": done}, nil)
		if got := [3]int{in.Preference(t.Context(), "192.0.2.3"), in.Preference(t.Context(), "192.0.2.2"), in.Preference(t.Context(), "192.0.2.1")}; got != want {
			t.Errorf("with %q done: got %d, want %d", done, got, want)
		}
	}
}

func TestRun_AddressOfAnotherHost(t *testing.T) {
	d := Driver{Addresses: []string{"URL"}, Probe: func(context.Context, *Instance) (State, error) { return State{Version: "1.0"}, nil }}
	for value, want := range map[string]int{
		"": 0, "https://127.0.0.1:8008/": 0, "http://[::1]:1": 0, "0.0.0.0": 0, "/run/postgresql": 0,
		"https://203.0.113.7:8008": exitNo, "203.0.113.7": exitNo,
	} {
		if got, err := d.run(t.Context(), instance(map[string]string{"URL": value}, nil), manifest.Healthy); got != want {
			t.Errorf("%q: exit code %d, %v; want %d", value, got, err, want)
		}
		if got, err := d.run(t.Context(), instance(map[string]string{"URL": value, "ASSUME_LOCAL": "yes"}, nil), manifest.Healthy); got != 0 {
			t.Errorf("%q with ASSUME_LOCAL: %v", value, err)
		}
	}
}

func TestMajority(t *testing.T) {
	for votes, want := range map[string]string{"a": "a", "b a a": "a", "a down a": "a", "a b": "", "a down down": "", "a a b b": "", "": ""} {
		got, err := Majority(t.Context(), strings.Fields(votes), func(_ context.Context, vote string) (string, error) {
			if vote == "down" {
				return "", errors.New(vote)
			}
			return vote, nil
		})
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q: got %q, %v; want %q", votes, got, err, want)
		}
	}
}
