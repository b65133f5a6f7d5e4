//go:build thorough

package e2e

import (
	"strings"
	"testing"
)

// One package goes to staging, and then to production.
func TestService_StagingThenProduction(t *testing.T) {
	t.Parallel()
	c, kv := newKV(t, nil)
	file := kvPackage(t, "1.0.1", "")
	theseus := func(args ...string) (string, error) { return c.CLI(testContext(t), c.Members[0], args...) }
	ship := func(options ...string) (string, error) {
		return theseus(append([]string{"system", "upgrade", file, "--probation", "0s"}, options...)...)
	}
	must[string](t)(theseus("host", "label", "n1", "env=staging"))
	must[string](t)(theseus("host", "label", "n2", "n3", "env=production"))

	must[string](t)(ship("--on", "env=staging"))
	runsKV(t, kv, "1.0.0", "1.0.0", "1.0.1")
	for _, options := range [][]string{{"--on", "env=production"}, nil} {
		out, err := ship(options...)
		if err == nil || !strings.Contains(out+err.Error(), "`theseus system upgrade complete kv@1.0.1`") {
			t.Errorf("with %q during the soak of staging: %v\n%s", options, err, out)
		}
	}
	must[string](t)(ship("--on", "env=staging"))

	must[string](t)(theseus("system", "upgrade", "complete"))
	t.Log(must[string](t)(ship("--on", "env=production")))
	runsKV(t, kv, "1.0.1", "1.0.1", "1.0.1")
}
