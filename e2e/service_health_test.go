package e2e

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// healthByFiles is a service whose health a test controls with files: the file "blip" fails one probe, and
// the file "sick" fails all probes. The file "away" of the cluster fails those of all hosts.
var healthByFiles = lab.ShellService{Name: "moody", Fields: `start: rm -f "$THESEUS_ROOT/sick"
stop: exit 0
probe-timeout: 5m
healthy: |
  cd "$THESEUS_ROOT"; echo >> probes
  [ ! -e sick ] || { echo it is sick; exit 4; }
  [ ! -e ../../away ] || { echo no database; exit 5; }
  ! rm blip 2>/dev/null
`}

func newMoody(t *testing.T) *lab.Cluster {
	c := newCluster(t, func(p *lab.Plan) { p.TrustedKey, p.Prepare = "", lab.WithServices })
	check(t, healthByFiles.Adopt(testContext(t), c))
	return c
}

func mark(t *testing.T, m *lab.Member, name string) {
	t.Helper()
	check(t, os.WriteFile(m.Root()+"/"+name, nil, 0o644))
}

// awaitProbes waits until a host has begun n more probes.
func awaitProbes(t *testing.T, m *lab.Member, n int) {
	t.Helper()
	count := func() int { return len(must[[]byte](t)(os.ReadFile(m.Root() + "/probes"))) }
	goal := count() + n
	check(t, lab.Until(testContext(t), "more probes", func() (bool, error) { return count() >= goal, nil }))
}

func TestService_HealthCheckedDuringSoak(t *testing.T) {
	t.Parallel()
	c := newMoody(t)
	ctx, m, other := testContext(t), c.Members[0], c.Members[2]
	soaking := func(when string) {
		t.Helper()
		if s := statusWhen(t, c, m, "the status", func(lab.Status) bool { return true }); s.Outcome != model.OutcomeSoaking {
			t.Fatalf("after %s:\n%s", when, strings.Join(s.Transcript, "\n"))
		}
	}
	check(t, c.Staged(ctx, m, must[string](t)(healthByFiles.Build(ctx, c, "1.0.1"))))
	check(t, c.Run(ctx, m, `{"probation":"0s","soak":"1h","onFailure":"rollback"}`))
	statusWhen(t, c, m, "the soak", func(s lab.Status) bool { return s.Outcome != "" })

	mark(t, other, "blip")
	awaitProbes(t, other, 4)
	soaking("one failed probe")

	away := filepath.Join(filepath.Dir(m.Dir), "away")
	check(t, os.WriteFile(away, nil, 0o644))
	statusWhen(t, c, m, "the standstill", func(s lab.Status) bool { return s.Mentions("all instances of moody fail their probes") })
	check(t, os.Remove(away))
	statusWhen(t, c, m, "the recovery", func(s lab.Status) bool { return s.Mentions("every instance is healthy again") })
	soaking("a failure of all instances")

	// Simulate a reboot, in which the member is back before its instance.
	check(t, other.Stop(ctx))
	mark(t, other, "sick")
	refused(t, steer(t, c, "complete", ""), http.StatusConflict, "moody on n3: its member does not answer", "--without n3")
	check(t, other.Start())
	awaitProbes(t, other, 10)
	soaking("a reboot")
	statusWhen(t, c, m, "the report", func(s lab.Status) bool { return strings.HasSuffix(s.Final, "not healthy now: moody on n3") })
	check(t, os.Remove(other.Root()+"/sick"))
	check(t, c.AwaitService(ctx, healthByFiles.Name, 3))

	mark(t, other, "sick")
	s := statusWhen(t, c, m, "the rollback", func(s lab.Status) bool { return s.Status == "failed" })
	if endsAs(t, s, model.OutcomeRolledBack); !s.Mentions("n3: failed: moody became unhealthy during the soak: healthy failed (exit status 4): it is sick") {
		t.Errorf("the transcript:\n%s", strings.Join(s.Transcript, "\n"))
	}
}

// While completion waits for an excluded host, an instance becomes unhealthy, and its last report does not
// show that.
func TestService_UnhealthyAtCompletion(t *testing.T) {
	t.Parallel()
	c := newMoody(t)
	ctx, m, late := testContext(t), c.Members[0], c.Members[2]
	file := must[string](t)(healthByFiles.Build(ctx, c, "1.0.1"))

	must[string](t)(c.CLI(ctx, m, "service", "release", healthByFiles.Name, "--root", late.Root()))
	check(t, c.AwaitService(ctx, healthByFiles.Name, 2))
	check(t, c.Staged(ctx, m, file))
	check(t, lab.Until(ctx, "the release to be on record", func() (bool, error) {
		out, _ := c.CLI(ctx, m, "system", "upgrade", "check", "--ignore", "unadopted")
		return strings.Contains(out, "has not adopted moody"), nil
	}))
	refused(t, steer(t, c, "run", ""), http.StatusConflict, "n3: its host has /opt/moody and has not adopted moody")
	if out, err := c.CLI(ctx, m, "system", "upgrade", "verify"); err == nil || !strings.Contains(out, "has not adopted moody") {
		t.Errorf("verify: %v\n%s", err, out)
	}
	must[string](t)(c.CLI(ctx, late, "service", "adopt", file, "--root", late.Root(), "--yes"))
	check(t, c.AwaitService(ctx, healthByFiles.Name, 3))

	check(t, late.Stop(ctx))
	check(t, lab.Until(ctx, "the start without n3", func() (bool, error) {
		err := c.Run(ctx, m, `{"probation":"0s","soak":"0s","exclude":["n3"],"ignore":["quorum"]}`)
		return err == nil, err
	}))
	endsAs(t, statusWhen(t, c, m, "the end", func(s lab.Status) bool { return s.Outcome != "" }), model.OutcomeHeld)
	check(t, os.Remove(m.Root()+"/opt/moody/version"))
	must[string](t)(c.CLI(ctx, m, "system", "ha", "remove", late.Name))
	s := statusWhen(t, c, m, "the verdict", func(s lab.Status) bool { return s.Status == "failed" || s.Completed })
	endsAs(t, s, model.OutcomeFailed, "n1: moody became unhealthy after its turn: running-version")
}

// On every host, the running-version command wrongly reads the first host's version.
func TestService_VersionCommandReadsWrongHost(t *testing.T) {
	t.Parallel()
	c := newMoody(t)
	ctx, m := testContext(t), c.Members[0]
	must[string](t)(healthByFiles.Build(ctx, c, "1.0.1"))
	text := strings.Replace(string(must[[]byte](t)(os.ReadFile(m.Dir+"/service.yaml"))), "$THESEUS_ROOT/opt", m.Root()+"/opt", 1)
	check(t, os.WriteFile(m.Dir+"/service.yaml", []byte(strings.Replace(text, "1.0.1", "1.0.0", 1)), 0o644))
	for _, version := range []string{"1.0.0", "1.0.1"} {
		check(t, os.WriteFile(m.Dir+"/dist/version", []byte(version+"\n"), 0o644))
		file := m.Dir + "/remote-" + version + ".zip"
		must[string](t)(c.CLI(ctx, m, "package", "build", m.Dir+"/service.yaml", "--version", version, "-o", file))
		if s := upgradedWith(t, c, file, noProbation); version == "1.0.1" {
			endsAs(t, s, model.OutcomeFailed, "n2: running-version prints 1.0.1 while the files are 1.0.0", "moody was not stopped")
		}
	}
}

// The new version passes its own probes, but breaks another service on the same host.
func TestService_BreaksOtherServiceOnHost(t *testing.T) {
	t.Parallel()
	c := newMoody(t)
	front := lab.ShellService{Name: "front", Fields: "start: exit 0\nstop: exit 0\nprobe-timeout: 5m\nhealthy: grep -qv 1.0.1 \"$THESEUS_ROOT/opt/moody/version\"\n"}
	check(t, front.Adopt(testContext(t), c))
	s := upgradedWith(t, c, must[string](t)(healthByFiles.Build(testContext(t), c, "1.0.1")), `{"probation":"0s","healthWait":"1s","soak":"0s"}`)
	endsAs(t, s, model.OutcomeFailed, "front was healthy on this host before the restart of moody")
}
