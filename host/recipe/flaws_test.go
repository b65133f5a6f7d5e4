package recipe

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model/manifest"
)

// released returns the services of a recipe as shipped in commit c29b97f2, after replacing pairs of strings.
func released(t *testing.T, name string, edits ...string) []manifest.Service {
	text, err := os.ReadFile("testdata/c29b97f2/" + name + ".yaml")
	check(t, err)
	source, err := manifest.ParseSource([]byte(strings.NewReplacer(edits...).Replace(string(text))), "")
	check(t, err)
	return source.Services
}

func TestFlaw_ReleasedRedis(t *testing.T) {
	for name, edits := range map[string][]string{
		"unchanged":   nil,
		"renamed":     {"name: redis\n", "name: cache\n", "redis-cli", "valkey-cli", "promoted", "elected"},
		"fixed group": {"${MASTER_NAME:-mymaster}", "cache", "60000", "10000"},
		"old words":   {"redis replicaof", "redis  SLAVEOF", "client pause", "CLIENT  PAUSE"},
		"comment":     {"      # For 30s", "      # master_replid2\n      # For 30s"},
	} {
		services := released(t, "redis", edits...)
		if got := Flaw(services[1]); !strings.Contains(got, "theseus service init redis") {
			t.Errorf("%s: got %q, want the remedy", name, got)
		}
		if got := Flaw(services[0]); got != "" {
			t.Errorf("%s: Sentinel has the flaw %q", name, got)
		}
	}
}

func TestFlaw_IgnoresCustomHandOver(t *testing.T) {
	const line = "redis-cli -p 26379 sentinel failover cache; redis-cli replicaof $(redis-cli -p 26379 sentinel get-master-addr-by-name cache)"
	if got := Flaw(manifest.Service{Commands: map[manifest.Command]string{manifest.HandOver: line}}); got != "" {
		t.Errorf("got %q for a hand-over that is not the recipe's", got)
	}
}

func TestLacks_ReleasedRecipesNeedSafeToStop(t *testing.T) {
	for _, name := range []string{"etcd", "redis", "postgresql"} {
		for _, s := range released(t, name) {
			if got := Lacks(s); !strings.Contains(got, "theseus service init "+name) {
				t.Errorf("%s: got %q, want the remedy", s.Name, got)
			}
			s.Commands[manifest.SafeToStop] = "true"
			if got := Lacks(s); got != "" {
				t.Errorf("%s with safe-to-stop: got %q", s.Name, got)
			}
		}
	}
}

func TestFlaw_CurrentRecipes(t *testing.T) {
	for _, name := range Names() {
		text, err := Text(name)
		check(t, err)
		source, err := manifest.ParseSource(text, "")
		check(t, err)
		for _, s := range source.Services {
			if got := Flaw(s) + Lacks(s); got != "" {
				t.Errorf("%s: %s", s.Name, got)
			}
		}
	}
}
