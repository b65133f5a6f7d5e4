package instance

import (
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestSecrets_OfUnitWithoutItsEnvironment(t *testing.T) {
	fakehost.Each(t, map[string]fakehost.Props{
		"an env file":  {"EnvironmentFiles": []fakehost.File{{Path: "/env"}}},
		"a variable":   {"Environment": []string{"DSN=app:tiger@tcp(db)/app"}},
		"a credential": {"LoadCredential": []struct{ ID, Path string }{{"db", "/db"}}},
		"an argument":  {"ExecStart": []fakehost.Exec{{Args: []string{"app", "--db-password=tiger"}}}},
	}, func(h *fakehost.Host, props fakehost.Props) {
		hosttest.FakeCommands(h)
		h.Files("/env=DB_PASSWORD=tiger", "/db=tiger\n")
		h.Unit(hosttest.AppUnit, props)
		m := withUnitEnvironment("echo bad tiger")
		m.UnitEnvironment = false
		fakehost.Equal(h, hosttest.Must(hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1")).runningVersion(h.Context(), m)), "bad ***")
		for _, c := range []manifest.Command{manifest.Check, manifest.Drain, manifest.Backup} {
			m.Commands[c] = "echo bad tiger; exit 1"
			h.Says(hosttest.Must(NewRunner(hosttest.FakeApp, "root", "n1")).Run(h.Context(), m, c).Failure, "bad ***")
		}
	})
}
