package host_test

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// register writes the manifest of a service that logs its stops and starts, with further lines.
func (f fixture) register(name string, lines ...string) string {
	file := records.Service{Root: f.root, Name: name}.ManifestFile()
	f.write(f.root+"/"+name+".runs", "")
	f.write(file, strings.Join(append([]string{
		`start: echo start $THESEUS_SERVICE >> "$THESEUS_ROOT/log"; touch "$THESEUS_ROOT/$THESEUS_SERVICE.runs"`,
		`stop: echo stop $THESEUS_SERVICE >> "$THESEUS_ROOT/log"; rm -f "$THESEUS_ROOT/$THESEUS_SERVICE.runs"`,
		`healthy: test -e "$THESEUS_ROOT/$THESEUS_SERVICE.runs"`}, lines...), "\n")+"\n")
	return file
}

func (f fixture) system() host.System {
	return rootcall.Open(host.Config{Root: f.root, Member: "n1"})
}

func (f fixture) text(file string) string {
	text, _ := os.ReadFile(f.root + file)
	return string(text)
}

func TestRegistered_StopAndStart(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.register("db")
	if all := hosttest.Must(f.Services(t.Context())); len(all) != 1 || !all[0].Registered || len(all[0].Issues) > 0 || !hosttest.Must(f.Probe(t.Context(), "db")).Healthy {
		t.Fatalf("got %+v", all)
	}
	hosttest.Must(f.system().Start(t.Context(), "db")) // no effect: the service was not stopped
	hosttest.Must(f.system().Stop(t.Context(), "db"))
	if hosttest.Must(f.Probe(t.Context(), "db")).Healthy {
		t.Error("healthy after its stop")
	}
	hosttest.Must(f.system().Start(t.Context(), "db"))
	hosttest.Must(f.system().Start(t.Context(), "db"))
	if got := f.text("/log"); got != "stop db\nstart db\n" {
		t.Errorf("got %q", got)
	}
	hosttest.Must(adopt.Release(t.Context(), f.root, "db"))
	if all := hosttest.Must(f.Services(t.Context())); len(all) > 0 {
		t.Errorf("after the release: %+v", all)
	}
}

func TestRegistered_BadManifestIsAnIssue(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.register("a", "helthy: x")
	f.check(os.Chmod(f.register("b"), 0o666))
	all := hosttest.Must(f.Services(t.Context()))
	f.wantText(fmt.Sprint(all[0].Issues), "a.yaml", "line 4")
	f.wantText(fmt.Sprint(all[1].Issues), "b.yaml")
	f.write(f.root+records.EnvDir+"/c.yml", "")
	f.write(f.root+system.ConfigFile, "")
	f.wantText(fmt.Sprint(hosttest.Must(f.system().Status(t.Context())).Warnings), "a.yaml", "b.yaml", "c.yml")
	f.wantText(fmt.Sprint(hosttest.Must(f.system().Check(t.Context(), model.HostRun{Reboot: model.RebootNever}))), "a.yaml", "b.yaml", "c.yml")
	if _, err := f.system().Stop(t.Context(), "b"); err == nil || f.text("/log") != "" {
		t.Errorf("ran a command of a manifest that anyone can change: %v", err)
	}
}

func TestRegistration_UnhealthyRefused(t *testing.T) {
	t.Parallel()
	f := installed(t)
	m := hosttest.Must(manifest.ParseRegistered([]byte("start: exit\nstop: exit\nhealthy: echo refused >&2; false\n"), "db", nil))
	_, _, err := hosttest.Must(adopt.PlanRegistration(t.Context(), f.root, "n1", m)).Try(t.Context())
	f.wantProblem(err, model.Refused, "refused. Its commands read")
}

func TestRegistration_AndAdoptionExcludeEachOther(t *testing.T) {
	t.Parallel()
	f := installed(t)
	file := f.register("app")
	_, err := f.adopt(f.build("1.0.0"))
	f.wantProblem(err, model.Refused, "is registered")
	m := hosttest.Must(records.Service{Root: f.root, Name: "app"}.ReadRegistration()).Manifest
	f.check(os.Remove(file))
	hosttest.Must(f.adopt(f.build("1.0.0")))
	if _, err := adopt.PlanRegistration(t.Context(), f.root, "n1", m); !errors.Is(err, adopt.ErrAdopted) {
		t.Errorf("got %v", err)
	}
}

func TestNeeds_DependentsStopFirst(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.register("a-etcd")
	f.register("b-patroni", "needs: [a-etcd]")
	f.register("c-pool", "needs: [b-patroni, elsewhere]")
	if got := hosttest.Must(f.system().Needs(t.Context(), "")).Services; !slices.Equal(got, []string{"c-pool", "b-patroni", "a-etcd"}) {
		t.Errorf("got %q", got)
	}
}

func TestHandOver_PassesSuccessorAddressesToCommand(t *testing.T) {
	t.Parallel()
	f := installed(t)
	f.register("db", "leader: 'true'", `hand-over: echo "$THESEUS_SUCCESSORS $THESEUS_MAY_STRAND" > "$THESEUS_ROOT/log"`)
	to := host.Successors{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1"), netip.MustParseAddr("fe80::1%$(id)")}, MayStrand: true}
	hosttest.Must(f.system().HandOver(t.Context(), "db", hosttest.Must(records.Service{Root: f.root, Name: "db"}.Installed())[0], to))
	if got := f.text("/log"); got != "192.0.2.1 fe80::1 yes\n" {
		t.Errorf("got %q", got)
	}
}
