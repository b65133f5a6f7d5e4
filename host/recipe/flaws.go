package recipe

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model/manifest"
)

// Flaw checks whether a service uses a command from an earlier recipe that can destroy data, even in an
// edited form. It returns the cause and the remedy, or "".
func Flaw(m manifest.Service) string {
	count := func(marks ...string) int { return countIn(m.Commands[manifest.HandOver], marks...) }
	followsSentinel := count("get-master-addr-by-name") > 0 && count("replicaof", "slaveof") > 0
	fromRecipe := count("promoted", "run_id", "caught_up", "followed", "client pause", "client kill", "master_name") >= 3
	if !followsSentinel || !fromRecipe || count("master_replid2") > 0 {
		return ""
	}
	return "its hand-over is from an earlier Redis recipe, and erases the data if MASTER_NAME names another group of Sentinel: " + rebuild("redis")
}

// Lacks checks whether a service that has a recipe lacks the safe-to-stop command in its manifest. It returns
// the risk and the remedy, or "".
func Lacks(m manifest.Service) string {
	if m.Commands[manifest.SafeToStop] != "" {
		return ""
	}
	probes := m.Commands[manifest.Healthy] + "\n" + m.Commands[manifest.Leader]
	for _, known := range []struct{ mark, recipe, risk string }{
		{"etcdctl", "etcd", "cost etcd its quorum if a member that Theseus does not know is down"},
		{"pg_is_in_recovery", "postgresql", "block commits if the standby is synchronous"},
		{"ckquorum", "redis", "cost Sentinel its quorum if a sentinel that Theseus does not know is down"},
		{"master_link_status", "redis", "block writes if min-replicas-to-write is set"},
	} {
		if countIn(probes, known.mark) > 0 {
			return fmt.Sprintf("its manifest has no safe-to-stop, so a stop can %s: %s", known.risk, rebuild(known.recipe))
		}
	}
	return ""
}

func rebuild(recipe string) string {
	return fmt.Sprintf("write the current recipe with `theseus service init %s`, build the package again, and upgrade to it", recipe)
}

// countIn returns how many of the lower-case marks occur in a command, outside its comment lines.
func countIn(command string, marks ...string) (n int) {
	var words []string
	for line := range strings.Lines(strings.ToLower(command)) {
		if !strings.HasPrefix(strings.TrimSpace(line), "#") {
			words = append(words, strings.Fields(line)...)
		}
	}
	code := strings.Join(words, " ")
	for _, mark := range marks {
		if strings.Contains(code, mark) {
			n++
		}
	}
	return n
}
