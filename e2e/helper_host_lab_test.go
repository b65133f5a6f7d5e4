package e2e

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/testrig/needs"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// hostLab is three Debian hosts that may be patched and rebooted. Each has a member from `theseus setup`, and
// the packages of kvDeb and notesDeb; kv is registered. The CLI runs on another machine of their network.
type hostLab struct {
	t *testing.T
	*lab.Network
	apt      *lab.Repository
	kv       *lab.KV
	api      *lab.HostAPI
	password string
}

func newHostLab(t *testing.T, build lab.Build) hostLab {
	t.Helper()
	l := newBareHostLab(t, build)
	l.kv = l.KV()
	check(t, l.InstallKV(testContext(t), builder, l.apt))
	l.awaitSettled()
	return l
}

// newBareHostLab returns hosts that have only their members, and no service.
func newBareHostLab(t *testing.T, build lab.Build) hostLab {
	t.Helper()
	return bootHosts(t, build, 3)
}

// bootHosts is like newBareHostLab for any number of hosts.
func bootHosts(t *testing.T, build lab.Build, hosts int) hostLab {
	t.Helper()
	return bootEmptyHosts(t, hosts).withMembers(build)
}

// withMembers makes a cluster of the hosts.
func (l hostLab) withMembers(build lab.Build) hostLab {
	t := l.t
	t.Helper()
	bin := binaries(t, build)
	check(t, l.InstallEvents(testContext(t)))
	l.password = must[string](t)(l.SetUpTheseus(testContext(t), bin))
	l.api = must[*lab.HostAPI](t)(l.API(l.password))
	return l
}

// bootEmptyHosts returns hosts without Theseus.
func bootEmptyHosts(t *testing.T, hosts int) hostLab {
	t.Helper()
	needs.Root(t)
	return bootRoot(t, must[string](t)(builder.HostRoot(installContext(t))), hosts)
}

func bootRoot(t *testing.T, root string, hosts int) hostLab {
	t.Helper()
	ctx, dir := testContext(t), must[string](t)(os.MkdirTemp("", "theseus-hosts-"))
	network, err := lab.BootNetwork(ctx, dir, root, hosts)
	l := hostLab{t: t, Network: network, apt: network.NewRepository()}
	t.Cleanup(func() {
		l.printLogsIfFailed()
		check(t, errors.Join(network.Close(context.Background()), os.RemoveAll(dir)))
	})
	check(t, err)
	return l
}

// step runs a subtest with an empty list of events. Later steps build on the subtest, so its failure ends the
// test.
func (l hostLab) step(name string, test func(*testing.T, hostLab)) {
	if !l.t.Run(name, func(t *testing.T) {
		l := l
		l.t = t
		l.awaitSettled()
		l.clearEvents()
		test(t, l)
	}) {
		l.t.FailNow()
	}
}

func (l hostLab) printLogsIfFailed() {
	if !l.t.Failed() {
		return
	}
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	events, _ := os.ReadFile(l.shared("events")) // the set-up may have failed
	fmt.Fprintf(l.t.Output(), "events:\n%s", events)
	for _, h := range l.Hosts {
		out, err := h.Run(ctx, "journalctl --quiet --lines 30 --unit 'theseus*' --unit kv")
		fmt.Fprintf(l.t.Output(), "the end of the journal of %s (error: %v):\n%s\n", h.Name, err, out)
	}
}

func (l hostLab) shared(name string) string { return filepath.Join(l.Shared, name) }

func (l hostLab) publish(debs ...lab.Deb) {
	l.t.Helper()
	check(l.t, l.apt.Publish(testContext(l.t), debs...))
}

// on runs a script on a host.
func (l hostLab) on(h *lab.Host, script string) string {
	l.t.Helper()
	out, err := h.Run(testContext(l.t), script)
	check(l.t, err)
	return out
}

func (l hostLab) onEach(script string) (outputs []string) {
	l.t.Helper()
	for _, h := range l.Hosts {
		outputs = append(outputs, l.on(h, script))
	}
	return outputs
}

func (l hostLab) host(name string) *lab.Host {
	l.t.Helper()
	i := slices.IndexFunc(l.Hosts, func(h *lab.Host) bool { return h.Name == name })
	if i < 0 {
		l.t.Fatalf("there is no host %q", name)
	}
	return l.Hosts[i]
}

func (l hostLab) others(h *lab.Host) []*lab.Host {
	return lists.Without(l.Hosts, func(other *lab.Host) bool { return other == h })
}

func (l hostLab) await(what string, cond func() (bool, error)) {
	l.t.Helper()
	check(l.t, lab.Until(testContext(l.t), what, cond))
}

// begin starts the CLI against a host's member. The returned function waits for it, checks its exit code, and returns its output.
func (l hostLab) begin(via *lab.Host, args ...string) (wait func(code int) string) {
	l.t.Helper()
	cmd := l.CLI(testContext(l.t), via, l.password, args...)
	var stdout, stderr strings.Builder
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	check(l.t, cmd.Start())
	return func(code int) string {
		l.t.Helper()
		err := cmd.Wait()
		l.t.Logf("theseus %s\n%s%s", strings.Join(args, " "), &stdout, &stderr)
		if cmd.ProcessState.ExitCode() != code {
			l.t.Fatalf("the command ended with %v, want the exit code %d", err, code)
		}
		return stdout.String() + stderr.String()
	}
}

// theseus runs the CLI against n1, checks its exit code, and returns its output.
func (l hostLab) theseus(code int, args string) string {
	l.t.Helper()
	return l.begin(l.Hosts[0], strings.Fields(args+" -o table")...)(code)
}

// askHosts decodes the answer of the first member that gives one.
func askHosts[T any](l hostLab, path string) (T, error) {
	return lab.AskHosts[T](l.t.Context(), l.api, path)
}

// awaitAnswer polls a route until its response meets a condition.
func awaitAnswer[T any](l hostLab, path string, fits func(T) bool) (v T) {
	l.t.Helper()
	l.await("the expected answer to "+path, func() (_ bool, err error) {
		if v, err = askHosts[T](l, path); err == nil && fits(v) {
			return true, nil
		}
		time.Sleep(4 * lab.LookEvery) // the hosts need the CPU
		return false, errors.Join(err, fmt.Errorf("the last one was %+v", v))
	})
	return v
}

func (l hostLab) awaitHosts(fits func([]model.Host) bool) []model.Host {
	l.t.Helper()
	return awaitAnswer(l, "/api/v3/hosts", fits)
}

// awaitSettled waits until kv is in service on every host, and every member has reported that.
func (l hostLab) awaitSettled() {
	l.t.Helper()
	check(l.t, l.kv.AwaitHealthy(testContext(l.t)))
	l.awaitHealthy("kv")
}

// awaitHealthy waits until every member has reported a service as healthy.
func (l hostLab) awaitHealthy(service string) {
	l.t.Helper()
	check(l.t, l.api.AwaitHealthy(testContext(l.t), service))
}

// awaitRun waits until the run's status meets a condition, or the run has ended.
func (l hostLab) awaitRun(fits func(lab.Status) bool) lab.Status {
	l.t.Helper()
	return awaitAnswer(l, lab.StatusPath+"?consistent=true", func(p struct{ Params lab.Status }) bool {
		return p.Params.Status == "failed" || p.Params.Completed || fits(p.Params)
	}).Params
}

func (l hostLab) awaitEnd() lab.Status {
	l.t.Helper()
	return l.awaitRun(func(lab.Status) bool { return false })
}

// receipt returns the receipt of the last run, which the CLI has verified.
func (l hostLab) receipt() model.Receipt {
	l.t.Helper()
	const history = "/api/v3/system/upgrade/history"
	last := awaitAnswer(l, history+"?consistent=true", func(all []struct{ ID string }) bool { return len(all) > 0 })[0]
	signed := awaitAnswer(l, history+"/"+last.ID+"/receipt", func(model.SignedReceipt) bool { return true })
	l.theseus(0, "system upgrade receipt "+last.ID)
	ca := must[[]byte](l.t)(os.ReadFile(l.shared("ca.pem")))
	return must[model.Receipt](l.t)(export.VerifyReceipt(signed, ca))
}

// wantVersions checks a package's version on each host.
func (l hostLab) wantVersions(name string, want func(*lab.Host) string) {
	l.t.Helper()
	for _, h := range l.Hosts {
		if got := l.on(h, "dpkg-query --show --showformat '${Version}' "+name); got != want(h) {
			l.t.Errorf("%s has %s %s, want %s", h.Name, name, got, want(h))
		}
	}
}

func everywhere(version string) func(*lab.Host) string {
	return func(*lab.Host) string { return version }
}

func onlyOn(h *lab.Host, version, elsewhere string) func(*lab.Host) string {
	return func(other *lab.Host) string {
		if other == h {
			return version
		}
		return elsewhere
	}
}

// wantClean checks that dpkg finds nothing wrong, and that no process maps a replaced file.
func (l hostLab) wantClean() {
	l.t.Helper()
	check(l.t, l.CheckClean(testContext(l.t)))
}

// boots returns how often each host has booted.
func (l hostLab) boots() (all []int) {
	for _, h := range l.Hosts {
		all = append(all, h.Boots())
	}
	return all
}

// wantReboots checks that these hosts, and no others, have booted once more since before.
func (l hostLab) wantReboots(before []int, rebooted ...*lab.Host) {
	l.t.Helper()
	for i, h := range l.Hosts {
		want := 0
		if slices.Contains(rebooted, h) {
			want = 1
		}
		if got := h.Boots() - before[i]; got != want {
			l.t.Errorf("%s has rebooted %d times, want %d", h.Name, got, want)
		}
	}
}

func wantWords(t *testing.T, text string, words ...string) {
	t.Helper()
	for _, w := range words {
		if !strings.Contains(unwrapped(text), unwrapped(w)) {
			t.Errorf("%q lacks %q", text, w)
		}
	}
}

// curl sends a request to n1, which must succeed.
func (l hostLab) curl(path string, args ...string) json.RawMessage {
	l.t.Helper()
	line := append(l.Enter(), "curl", "-fsS", "--cacert", l.shared("ca.pem"), "-u", "admin:"+l.password, "--noproxy", "*")
	line = append(append(line, args...), "https://"+l.Hosts[0].IP+":8092"+path)
	return json.RawMessage(must[string](l.t)(lab.Output(testContext(l.t), "/", nil, line[0], line[1:]...)))
}

// awaitOn waits until a script succeeds on a host, which may be rebooting.
func (l hostLab) awaitOn(h *lab.Host, script string) {
	l.t.Helper()
	l.await(script, func() (bool, error) {
		time.Sleep(4 * lab.LookEvery) // the hosts need the CPU
		_, err := h.Run(testContext(l.t), script)
		return err == nil, err
	})
}

func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

func (l hostLab) wantWithheld(packages ...string) {
	l.t.Helper()
	var got []string
	for _, w := range must[[]model.Withheld](l.t)(askHosts[[]model.Withheld](l, "/api/v3/hosts/withheld")) {
		got = append(got, w.Package)
	}
	if !slices.Equal(got, packages) {
		l.t.Fatalf("withheld: %q, want %q\n%s", got, packages, l.theseus(0, "host withhold"))
	}
}
