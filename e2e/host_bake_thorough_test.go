//go:build thorough

package e2e

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
)

const runsPath = "/api/v3/runs?consistent=true"

// awaitNewestRun waits until the newest run is in a state, and returns its ID. A failure of that run ends the test.
func (l hostLab) awaitNewestRun(state model.RunState) string {
	l.t.Helper()
	run := awaitAnswer(l, runsPath, func(all []model.Run) bool {
		return len(all) > 0 && (all[0].State == state || all[0].Status == "failed")
	})[0]
	if run.State != state {
		l.t.Fatalf("the run is %+v, want %s", run, state)
	}
	return run.ID
}

func byHost(versions map[string]string) func(*lab.Host) string {
	return func(h *lab.Host) string { return versions[h.Name] }
}

// n1 is staging, and n2 and n3 are production.
func TestPatch_StagingFirst(t *testing.T) {
	t.Parallel()
	l, ctx := newBareHostLab(t, v100), testContext(t)
	for env, hosts := range map[string][]string{"staging": {"n1"}, "production": {"n2", "n3"}} {
		check(t, l.InstallIdle(ctx, l.apt, lab.IdleCluster{Service: "app", Name: env, Hosts: hosts, Budget: 1}))
		l.theseus(0, "host label "+strings.Join(hosts, " ")+" env="+env)
	}
	check(t, l.api.AwaitClusters(ctx, "app", 3))
	checkArchiveMovesOn(t, l)
	checkWorkDuringBake(t, l)
	checkHeldOnStaging(t, l)
	if most, left := l.events().Outages([]string{"n2", "n3"}, "app"); len(most) != 1 || len(left) > 0 {
		t.Errorf("in production, %q were out at once, and %q still are", most, left)
	}
}

// A pause in staging's turn keeps this short bake from ending before the test has acted.
func checkArchiveMovesOn(t *testing.T, l hostLab) {
	l.publish(lab.IdleDeb("app", "1.1.0", ""))
	check(t, l.CloseGate("postinst"))
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first env=staging --bake 1s")...)
	l.await("staging's installation", func() (bool, error) { return len(l.hostsWith("at-postinst")) > 0, nil })
	l.theseus(0, "run pause")
	check(t, l.OpenGate("postinst"))
	id := l.awaitNewestRun(model.RunPaused)
	awaitAnswer(l, runsPath, func(all []model.Run) bool { return all[0].Done == 1 })
	l.wantVersions("app", onlyOn(l.Hosts[0], "1.1.0", "1.0.0"))

	l.publish(lab.IdleDeb("app", "1.2.0", ""))
	check(t, os.Remove(l.shared("apt/app_1.1.0_all.deb")))
	l.onEach("apt-get update -qq; apt-get clean")
	l.theseus(0, patchNow+" --on n3")

	l.theseus(0, "run resume "+id)
	before, after, _ := strings.Cut(wait(0), "app 1.1.0 (now 1.2.0)")
	if strings.Contains(before, "n2: draining") || !strings.Contains(after, "n2: draining") {
		t.Error("the superseded version was not named before production began")
	}
	l.wantVersions("app", onlyOn(l.Hosts[2], "1.2.0", "1.1.0"))
	l.theseus(0, "run receipt "+id)
}

// This bake outlasts the test, and is not paused.
func checkWorkDuringBake(t *testing.T, l hostLab) {
	l.publish(lab.IdleDeb("app", "1.3.0", ""))
	wait := l.begin(l.Hosts[0], strings.Fields(patchNow+" --first env=staging --bake 72h")...)
	id := l.awaitNewestRun(model.RunBaking)
	l.wantVersions("app", byHost(map[string]string{"n1": "1.3.0", "n2": "1.1.0", "n3": "1.2.0"}))

	l.theseus(0, "host maintenance enter n1 --reason disk --stop")
	l.theseus(0, "host maintenance exit n1")
	stops := len(l.hostsWith("stop app"))
	l.theseus(0, "service restart app --probation 0s")
	if restarted := l.hostsWith("stop app")[stops:]; len(restarted) != 3 {
		t.Errorf("app was restarted on %q", restarted)
	}
	l.publish(lab.IdleDeb("app", "1.3.1", ""))
	l.theseus(0, patchNow)
	l.wantVersions("app", everywhere("1.3.1"))

	wantWords(t, l.theseus(0, "run list"), target.Short(id), string(model.RunBaking))
	l.theseus(0, "run stop "+id)
	wait(1)
}

func checkHeldOnStaging(t *testing.T, l hostLab) {
	const patch = patchNow + " --first env=staging --bake 1s"
	l.publish(lab.IdleDeb("app", "1.4.0", ""))
	l.on(l.Hosts[0], "apt-mark hold app")
	wantWords(t, l.theseus(0, patch), "1 update left out", "it was not tried on the first hosts: n1 holds it with apt-mark")
	l.wantVersions("app", everywhere("1.3.1"))
	wantWords(t, l.theseus(0, "host updates app"), "app 1.4.0")
}
