//go:build thorough

package e2e

import (
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// step runs a subtest that begins and ends with the service healthy, and with nothing staged.
func (l tillLab) step(name string, test func(*testing.T, tillLab)) {
	passed := l.t.Run(name, func(t *testing.T) {
		l := l
		l.t = t
		l.awaitHealthy("till")
		l.clearEvents()
		t.Cleanup(func() { check(t, l.till.Judge()) }) // also after another failure
		test(t, l)
		l.wantServing(l.running)
		l.launch("system upgrade unstage")(0, 3) // the test may have unstaged it
	})
	if !passed {
		l.t.FailNow()
	}
}

// fail makes a command of the till fail until mend is called.
func (l tillLab) fail(command string) (mend func()) {
	path := l.shared("fail-" + command)
	check(l.t, os.WriteFile(path, nil, 0o644))
	return func() { check(l.t, os.Remove(path)) }
}

// launch starts the CLI against n1. The result waits for it, and requires one of some exit codes.
func (l tillLab) launch(args string) (wait func(codes ...int) (code int, output string)) {
	l.t.Helper()
	wait, _ = l.launchWatched(args)
	return wait
}

// launchWatched is launch with a channel that is closed when the command has ended.
func (l tillLab) launchWatched(args string) (wait func(codes ...int) (int, string), ended <-chan struct{}) {
	l.t.Helper()
	cmd := l.CLI(testContext(l.t), l.Hosts[0], l.password, strings.Fields(args+" -o table")...)
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	check(l.t, cmd.Start())
	var err error
	done := make(chan struct{})
	go func() {
		err = cmd.Wait()
		close(done)
	}()
	return func(codes ...int) (int, string) {
		l.t.Helper()
		<-done
		l.t.Logf("theseus %s\n%s", args, &out)
		if !slices.Contains(codes, cmd.ProcessState.ExitCode()) {
			l.t.Fatalf("the command ended with %v, want an exit code of %d", err, codes)
		}
		return cmd.ProcessState.ExitCode(), out.String()
	}, done
}

// outageStage is a stage of an outage, with the gate at which a host waits in it.
type outageStage struct {
	name  model.OutageStage
	gate  string
	build string // the Fault of a release that reaches it
}

var (
	inHolding   = outageStage{model.OutageHolding, "prepare", ""}
	inStopping  = outageStage{model.OutageStopping, "drain", ""}
	inBackingUp = outageStage{model.OutageBackingUp, "backup", ""}
	inMigrating = outageStage{model.OutageMigrating, "migrate", ""}
	inTrying    = outageStage{model.OutageTrying, "first", ""}
	inStarting  = outageStage{model.OutageStarting, "others", ""}
	inCopying   = outageStage{model.OutageCopying, "copy", "breaks"}
	inUndoing   = outageStage{model.OutageUndoing, "undo", "breaks"}
	inReturning = outageStage{model.OutageReturning, "return", "breaks"}

	outageStages = []outageStage{
		inHolding, inStopping, inBackingUp, inMigrating, inTrying, inStarting, inCopying, inUndoing, inReturning,
	}
)

// shipUntil ships a new release until a host waits in a stage. The gate stays closed.
func (l tillLab) shipUntil(s outageStage, options string) (lab.TillRelease, *lab.Host, func(...int) (int, string)) {
	l.t.Helper()
	r, file := l.release(lab.TillRelease{Fault: s.build})
	l.closeGate(s.gate)
	wait, ended := l.launchWatched("system upgrade " + file + shipNow + options)
	l.await("the gate "+s.gate, func() (bool, error) {
		select {
		case <-ended:
			wait() // no exit code is right before the stage
		default:
		}
		return len(l.hostsWith("at-"+s.gate)) > 0, nil
	})
	return r, l.awaitEvents("at-"+s.gate, 1), wait
}

// leader returns the host of Theseus's leader.
func (l tillLab) leader() *lab.Host {
	l.t.Helper()
	leads := func(p model.Peer) bool { return p.Leader }
	peers := awaitAnswer(l.hostLab, "/api/v3/system/consensus/peers", func(all []model.Peer) bool {
		return slices.ContainsFunc(all, leads)
	})
	return l.host(peers[slices.IndexFunc(peers, leads)].Name)
}

// wantHeld checks that neither `systemctl start` nor the socket starts a unit of the till on some hosts.
func (l tillLab) wantHeld(hosts ...*lab.Host) {
	l.t.Helper()
	const try = `systemctl start till.socket till worker || true; (echo >/dev/tcp/127.0.0.1/7070) 2>/dev/null || true
		systemctl is-active till.socket till worker || true`
	for _, h := range hosts {
		if states := strings.Fields(l.on(h, try)); slices.Contains(states, "active") {
			l.t.Fatalf("%s does not hold the units: %q", h.Name, states)
		}
	}
}

// shipHeld is like shipNow, but a rollback stays possible.
const shipHeld = " --yes --probation 1s --hold"

// ship builds a release, and upgrades to it with an expected exit code.
func (l tillLab) ship(r lab.TillRelease, code int, options string) (_ lab.TillRelease, output string) {
	l.t.Helper()
	r, file := l.release(r)
	output = l.theseus(code, "system upgrade "+file+options)
	if code == 0 && !strings.HasPrefix(options, shipHeld) {
		l.running = r
	}
	return r, output
}

// restoreByHand stops the instances, and restores the newest backup of n1 that has the running schema.
func (l tillLab) restoreByHand() {
	l.t.Helper()
	l.onEach("systemctl stop till.socket till")
	l.on(l.Hosts[0], `cd /var/backups/theseus-services/till
		cp "$(dirname "$(grep -lx `+strconv.Itoa(l.running.Schema)+` $(ls -t */schema) | sed -n 1p)")"/* /share/db
		echo return >/share/next`)
}

// reboot cuts the power of a host, and waits until it has started its units again.
func (l tillLab) reboot(h *lab.Host) {
	l.t.Helper()
	check(l.t, h.PowerOff(testContext(l.t)))
	check(l.t, h.PowerOn(testContext(l.t)))
	l.awaitOn(h, "systemctl --quiet is-active multi-user.target")
	l.awaitHostsOnline()
}
