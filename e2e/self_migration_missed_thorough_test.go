//go:build thorough

package e2e

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// noteRun is a shell migration that notes its release under its own name in the profile "ran". It fails while the
// profile "fail-NAME" exists, and waits while "hold-NAME" does.
const noteRun = `#!/bin/sh
set -eu
[ "$1" = run ] || exit 0
[ "$THESEUS_MIGRATION" != slow ] || sleep 5 # it is still running when the next hop could start
ask() { curl -sf --cacert "$THESEUS_CA_CERT" -H "Authorization: Bearer $THESEUS_TOKEN" "$@" >/dev/null; }
while ask "$THESEUS_ENDPOINT/api/v3/profiles/hold-$THESEUS_MIGRATION"; do sleep 0.2; done
! ask "$THESEUS_ENDPOINT/api/v3/profiles/fail-$THESEUS_MIGRATION" || { echo "fails on purpose" >&2; exit 1; }
ask -X POST -d "\"$THESEUS_TO\"" "$THESEUS_ENDPOINT/api/v3/profiles/ran/params/$THESEUS_MIGRATION"
`

// migrator runs the CLI against a cluster of one, with a catalog of packages whose migrations are noteRun.
type migrator struct {
	*testing.T
	c       *lab.Cluster
	catalog string
}

func newMigrator(t *testing.T, change func(*lab.Plan)) migrator {
	return migrator{T: t, c: newCluster(t, change), catalog: t.TempDir()}
}

// pack adds a package to the catalog, and returns its path. Each migration is written as NAME:PHASE.
func (m migrator) pack(version, manifest string, migrations ...string) string {
	m.Helper()
	path := filepath.Join(m.catalog, "theseus-"+version+".zip")
	args := []string{"package", "build", "--version", version, "--key", key(m.T, "release"), "-o", path,
		"--bin", lab.Platform() + "=" + daemonOnly(m.T, lab.Build{Version: version})}
	if len(migrations) > 0 {
		programs := m.TempDir()
		manifest += "migrations:\n"
		for _, one := range migrations {
			name, phase, _ := strings.Cut(one, ":")
			manifest += fmt.Sprintf("  - {name: %s, phase: %s}\n", name, phase)
			check(m.T, os.WriteFile(filepath.Join(programs, name), []byte(noteRun), 0o755))
		}
		args = append(args, "--migrations", lab.Platform()+"="+programs)
	}
	if manifest != "" {
		extra := filepath.Join(m.TempDir(), "manifest.yaml")
		check(m.T, os.WriteFile(extra, []byte(manifest), 0o644))
		args = append(args, "--manifest", extra)
	}
	m.exits(0, args)
	m.exits(0, []string{"catalog", "build", m.catalog, "--key", key(m.T, "release")})
	return path
}

// exits runs the CLI, and checks its exit code and that its output has the phrases.
func (m migrator) exits(code int, args []string, phrases ...string) string {
	m.Helper()
	cmd := exec.CommandContext(testContext(m.T), cli(m.T), args...)
	cmd.Env = append(m.c.Environment(m.c.Members[0]), "THESEUS_CATALOG="+m.catalog, "THESEUS_TRUSTED_KEY="+key(m.T, "release")+".pub")
	out, err := cmd.CombinedOutput()
	if _, ran := errors.AsType[*exec.ExitError](err); err != nil && !ran {
		m.Fatal(err)
	}
	if got := cmd.ProcessState.ExitCode(); got != code {
		m.Fatalf("%q: exit code %d, want %d\n%s", args, got, code, out)
	}
	text := strings.Join(strings.Fields(string(out)), " ")
	for _, phrase := range phrases {
		if !strings.Contains(text, phrase) {
			m.Errorf("%q: the output lacks %q:\n%s", args, phrase, out)
		}
	}
	return text
}

// upgradeArgs returns the arguments of `theseus system upgrade`, with the table format.
func upgradeArgs(args ...string) []string {
	return append([]string{"system", "upgrade", "-o", "table"}, args...)
}

// atOnce is like upgradeArgs, without a probation or a soak.
func atOnce(args ...string) []string {
	return upgradeArgs(append(args, "--probation", "0s", "--soak", "0")...)
}

// ran checks which migrations have run, as JSON that maps each name to the release that ran it last.
func (m migrator) ran(want string) {
	m.Helper()
	var params map[string]string
	check(m.T, m.c.Get(testContext(m.T), m.c.Members[0], "/api/v3/profiles/ran/params?consistent=true", &params))
	if got := string(must[[]byte](m.T)(json.Marshal(params))); got != want {
		m.Errorf("these migrations have run: %s, want %s", got, want)
	}
}

// loginWith logs in as admin again, as is needed after a restore.
func (m migrator) loginWith(password string) {
	m.Helper()
	m.c.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+password))
	var answer struct{ Token string }
	check(m.T, m.c.Get(testContext(m.T), m.c.Members[0], "/api/v3/users/admin/token", &answer))
	m.c.Token = answer.Token
}

func (m migrator) await(what string, done func(lab.Status) bool) {
	m.Helper()
	statusWhen(m.T, m.c, m.c.Members[0], what, done)
}

func (m migrator) awaitCompletion() {
	m.Helper()
	m.await("the completion", func(s lab.Status) bool { return s.Completed })
}

// A path through a catalog stops at each release with migrations. A backup carries the record of them to another cluster.
func TestMigration_RequiredStops(t *testing.T) {
	t.Parallel()
	m := newMigrator(t, single)
	m.exits(0, []string{"profiles", "create", "ran"})
	backup := filepath.Join(t.TempDir(), "backup")
	m.exits(0, []string{"backup", "create", "--to", backup})
	withForm := m.pack("1.1.0", "", "form:migrate")
	m.pack("1.1.1", "")
	m.pack("1.1.2", "", "size:migrate", "slow:contract", "tidy:task")
	m.pack("2.0.0", "")

	m.exits(6, atOnce("catalog:theseus-1.1.1"), "1.1.0 has the migration form", "theseus system upgrade --to 1.1.1")
	m.exits(0, upgradeArgs("plan", "--to", "2.0.0"), "1.0.0 1.1.0 yes", "1.1.0 1.1.2 yes yes", "1.1.2 2.0.0 yes")
	m.exits(0, atOnce("--to", "2.0.0", "--yes"), "in 3 hops", "required stop: 1.1.2 has the migrations size, slow, tidy")
	m.ran(`{"form":"1.1.0","size":"1.1.2","slow":"1.1.2","tidy":"1.1.2"}`)
	m.awaitCompletion()
	m.exits(6, upgradeArgs("stage", withForm), "is a downgrade")

	later := newMigrator(t, func(p *lab.Plan) { p.Size, p.Bin = 1, binaries(t, lab.Build{Version: "1.1.0"}) })
	later.exits(0, []string{"backup", "restore", backup, "--yes"})
	later.loginWith(must[string](t)(m.c.Members[0].Password()))
	later.exits(6, upgradeArgs("verify"), "restored from version 1.0.0 into 1.1.0")
	later.exits(0, atOnce(withForm))
	later.ran(`{"form":"1.1.0"}`)
	later.exits(0, []string{"backup", "dismiss"})
	later.exits(0, upgradeArgs("verify"))
}
