package host_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// fakeHelper answers each request on the helper's socket. in has the bytes after the request.
func fakeHelper(h *fakehost.Host, answer func(q rootcall.Request, in io.Reader, out *json.Encoder)) {
	l := hosttest.Must(net.Listen("unix", host.HelperSocket))
	h.Check(os.Chmod(host.HelperSocket, 0o666))
	h.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var q rootcall.Request
			in := bufio.NewReader(conn)
			if line, _ := in.ReadBytes('\n'); json.Unmarshal(line, &q) == nil {
				answer(q, in, json.NewEncoder(conn))
			}
			conn.Close()
		}
	}()
}

func TestRemote_Errors(t *testing.T) {
	type testCase struct {
		op   rootcall.Operation
		a    *rootcall.Response
		kind model.Kind
		want string
	}
	old := &rootcall.Response{Level: 1, Error: "cause"}
	fakehost.Each(t, map[string]testCase{
		"no answer":                 {rootcall.OpStop, nil, model.Unavailable, "did not answer"},
		"problem":                   {rootcall.OpStop, &rootcall.Response{Level: rootcall.HelperLevel, Error: "busy", Kind: model.Conflict}, model.Conflict, "busy"},
		"old helper, old operation": {rootcall.OpSwitch, old, "", "the root helper: cause"},
		"old helper, reboot":        {rootcall.OpReboot, old, model.Refused, "older than theseusd"},
		"old helper, stop":          {rootcall.OpStop, old, model.Refused, "older than theseusd"},
		"old helper, rank":          {rootcall.OpRun, old, model.Refused, "older than theseusd"},
	}, func(h *fakehost.Host, c testCase) {
		fakeHelper(h, func(_ rootcall.Request, _ io.Reader, out *json.Encoder) {
			if c.a != nil {
				out.Encode(c.a)
			}
		})
		hosttest.FakeAdoption(h)
		var err error
		h.AsNobody(func() {
			switch r := rootcall.Open(host.Config{}); c.op {
			case rootcall.OpStop:
				_, err = r.Stop(h.Context(), "app")
			case rootcall.OpSwitch:
				_, err = r.Switch(h.Context(), "app", hosttest.NewImage)
			case rootcall.OpReboot:
				_, err = r.Reboot(h.Context(), "first")
			case rootcall.OpRun:
				_, err = r.Run(h.Context(), "app", hosttest.NewImage, manifest.Rank)
			}
		})
		h.Fails(err, c.want)
		fakehost.Equal(h, model.KindOf(err), c.kind)
	})
}

func TestRemote_OlderHelpers(t *testing.T) {
	type testCase struct {
		level             int
		handOver          rootcall.Operation
		reason, noVersion string
		findings          []string
	}
	fakehost.Each(t, map[string]testCase{
		"level 0": {0, rootcall.OpRun, "has failed", "prints nothing", []string{"cannot stop and start web.service", "does not try", "cannot run the manifest's rank"}},
		"level 1": {1, rootcall.OpRun, "", "", []string{"cannot run the manifest's rank"}},
		"level 2": {2, rootcall.OpHandOver, "", "", nil},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		hosttest.WithDependent(h)
		h.Unit(hosttest.AppUnit, fakehost.Failed)
		hosttest.EditJSON(h, hosttest.NewTree+".json", func(t *records.Tree) { t.Manifest.Commands[manifest.Rank] = "echo 1" })
		fakeHelper(h, func(q rootcall.Request, _ io.Reader, out *json.Encoder) {
			a := rootcall.Response{Level: c.level, Probe: host.Probe{Healthy: true}, Result: host.Result{Failure: string(q.Operation)}}
			if c.level < map[rootcall.Operation]int{rootcall.OpInspect: 1, rootcall.OpHandOver: 2}[q.Operation] {
				a.Error = "has no operation"
			}
			if q.Operation == rootcall.OpProbe && q.Limit <= 5*time.Minute {
				a.Error = "no time is left for systemd"
			}
			if q.Done < 0 {
				a.Error = "refused"
			}
			out.Encode(a)
		})
		h.Check(os.Chmod(fakehost.Socket, 0o666))
		h.AsNobody(func() {
			r := rootcall.Open(host.Config{})
			p := hosttest.Must(r.Probe(h.Context(), "app"))
			h.Says(p.Reason, c.reason)
			h.Says(p.NoVersion, c.noVersion)
			hosttest.WantFindings(h, hosttest.Must(r.Inspect(h.Context(), "app", hosttest.NewImage)).Findings, c.findings...)
			for _, done := range []int{0, -1} { // a current helper's refusal is final
				result, _ := r.HandOver(h.Context(), "app", hosttest.NewImage, host.Successors{Done: done})
				fakehost.Equal(h, result.Failure, string(c.handOver))
			}
		})
		h.Unit(hosttest.WebUnit, fakehost.Inactive)
		hosttest.WantFindings(h, hosttest.Must(deploy.InspectForOld(h.Context(), hosttest.FakeApp, hosttest.NewImage)).Findings, "does not try")
	})
}

func TestRouter_UsesHelperWithoutRoot(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		r := rootcall.Open(hosttest.WholeHost.Config)
		h.AsNobody(func() { // an unused host has no helper
			fakehost.Equal(h, hosttest.Must(r.Needs(h.Context(), "")).Boot.ID, "first")
			hosttest.WantFindings(h, hosttest.Must(r.Check(h.Context(), model.HostRun{})), "not enabled")
			_, err := r.Needs(h.Context(), "run")
			h.Fails(err, "cannot be reached")
		})
		hosttest.FakeAdoption(h)
		issues := func() string { return strings.Join(hosttest.Must(r.Services(h.Context()))[0].Issues, "\n") }
		h.Says(issues(), "")
		h.AsNobody(func() { h.Says(issues(), "needs the root helper, because it runs as the unit") })
		pkg := []byte(h.Read(fixture{T: h.T, key: hosttest.NewKey(h.T)}.build("1.0.2")))
		fakeHelper(h, func(q rootcall.Request, in io.Reader, out *json.Encoder) {
			if q.Operation == rootcall.OpInstall {
				out.Encode(rootcall.Response{Send: true})
				if got, _ := io.ReadAll(io.LimitReader(in, q.Size)); !bytes.Equal(got, pkg) {
					return
				}
			}
			out.Encode(rootcall.Response{Level: rootcall.HelperLevel, Error: "got " + string(q.Operation)})
		})
		h.AsNobody(func() {
			h.Says(issues(), "no keys were pinned")
			h.Fails(r.Prune(h.Context(), "app", nil), "got prune")
			h.Fails(r.Install(h.Context(), bytes.NewReader(pkg), int64(len(pkg)), nil), "got install")
			_, err := r.Status(h.Context())
			h.Fails(err, "got status")
		})
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Keys = []string{"key"} })
		h.Check(os.Chmod(hosttest.FakeApp.Dir(), 0o777))
		h.AsNobody(func() { h.Says(issues(), "") })
	})
}

func TestRemote_FirstHelper(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		key, next := hosttest.NewKey(h.T), hosttest.NewKey(h.T)
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Keys = []string{key.Public()} })
		pkg := strings.NewReader(h.Read(fixture{T: h.T, key: key}.build("1.0.2")))
		fakeHelper(h, func(q rootcall.Request, _ io.Reader, out *json.Encoder) { // as built from commit c29b97f2
			out.Encode(rootcall.Response{Kind: model.Refused, Error: map[rootcall.Operation]string{
				rootcall.OpKeys: `the root helper has no operation "keys"`,
				rootcall.OpInstall: `app accepts only packages that are signed with the keys of its adoption: ` +
					`manifest.yaml, line 2, field "version": "9.2p1" is not a version`,
			}[q.Operation]})
		})
		r := rootcall.Open(host.Config{Trust: func() (staging.Trust, error) { return staging.TrustIn(0, []string{next.Public()}, 1) }})
		lists := []model.KeyList{hosttest.KeyList(model.KeyList{}, key, nil, next)}
		h.AsNobody(func() {
			h.Fails(r.Install(h.Context(), pkg, pkg.Size(), nil), `older than theseusd, and cannot read the manifest's field "version": install`)
			h.Says(fmt.Sprint(hosttest.Must(r.RelayKeys(h.Context(), lists))), "latest key list, because the root helper is older")
		})
	})
}

func TestRemote_SecondPatch(t *testing.T) {
	fakehost.Each(t, map[string]int{"old": 2, "new": rootcall.HelperLevel}, func(h *fakehost.Host, level int) {
		h.Files(`/var/lib/theseus-patch/current/frozen.json={"run": "slow"}`)
		fakeHelper(h, func(_ rootcall.Request, _ io.Reader, out *json.Encoder) { out.Encode(rootcall.Response{Level: level}) })
		h.AsNobody(func() {
			r := rootcall.Open(host.Config{})
			hosttest.Must(r.Freeze(h.Context(), "slow", []string{"slow", "urgent"}, model.HostRun{}))
			hosttest.Must(r.Freeze(h.Context(), "urgent", []string{"of other hosts"}, model.HostRun{}))
			_, err := r.Freeze(h.Context(), "urgent", []string{"slow"}, model.HostRun{})
			h.Says(host.ErrorText(err), map[int]string{2: "too old to keep two"}[level])
		})
	})
}

func TestRemote_OldHelperCannotWithhold(t *testing.T) {
	cases := map[string]string{"etcd-client": "etcd-client is withheld, but the root helper is too old", "sudo": ""}
	fakehost.Each(t, map[string]string{"sibling": "etcd-client", "unrelated": "sudo"}, func(h *fakehost.Host, planned string) {
		h.Files("/etc/theseus/host.yaml=package-manager: apt", "/var/lib/dpkg/status=Package: etcd-client\nSource: etcd\nVersion: 1\n")
		fakeHelper(h, func(_ rootcall.Request, _ io.Reader, out *json.Encoder) {
			out.Encode(rootcall.Response{Level: 4, Kind: model.Malformed, Error: "the root helper cannot read the request"})
		})
		h.AsNobody(func() {
			list := []model.PackageVersion{{Package: "etcd-server", Source: "etcd"}}
			err := rootcall.Open(host.Config{}).Withhold(h.Context(), "run", list, []model.PackageChange{{Name: planned, To: "2"}})
			h.Says(host.ErrorText(err), cases[planned])
		})
	})
}

func TestRemote_HelperWithoutSignedSources(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/etc/theseus/host.yaml=package-manager: apt", "/etc/os-release=ID=debian\nVERSION_CODENAME=bookworm",
			"/var/lib/dpkg/status=Package: image\nSource: linux-signed-amd64\nVersion: 1\n")
		asked := make(chan string, 8)
		fakeHelper(h, func(q rootcall.Request, _ io.Reader, out *json.Encoder) {
			asked <- fmt.Sprint(q.Withheld, q.Order.Packages)
			a := rootcall.Response{Level: 5}
			if q.Operation == rootcall.OpReview || q.Operation == rootcall.OpNote {
				a.Error = "no such operation"
			}
			out.Encode(a)
		})
		h.AsNobody(func() {
			c, ctx := rootcall.Open(host.Config{}), h.Context()
			h.Check(c.Withhold(ctx, "run", []model.PackageVersion{{Package: "linux"}}, []model.PackageChange{{Name: "image", To: "2"}}))
			hosttest.Must(c.Freeze(ctx, "run", nil, model.HostRun{Packages: []string{"linux"}}))
			h.Says(hosttest.Must(c.Status(ctx)).Platform, "debian bookworm ")
			h.Says(hosttest.Must(c.Review(ctx, "run")).Unknown, "older")
			_, err := c.Note(ctx)
			fakehost.Equal(h, errors.Is(err, errors.ErrUnsupported), true)
			fakehost.Equal(h, []string{<-asked, <-asked, <-asked}, []string{"[linux] []", "[image] []", "[] [linux image]"})
		})
	})
}

func TestRemote_OldHelperUndoesOnlyWhole(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeHelper(h, func(q rootcall.Request, _ io.Reader, out *json.Encoder) {
			a, o := rootcall.Response{Level: 4, Frozen: host.Frozen{Run: q.Run}}, q.Order
			if q.Operation != rootcall.OpFreeze || o.Continues+o.UndoOf != "" || o.Scheduled != nil || o.Packages != nil {
				a.Kind, a.Error = model.Malformed, "the root helper cannot read the request"
			}
			out.Encode(a)
		})
		h.AsNobody(func() {
			c, ctx := rootcall.Open(host.Config{}), h.Context()
			hosttest.Must(c.Freeze(ctx, "run", nil, model.HostRun{Continues: "a", Scheduled: &model.ScheduledPatch{}}))
			h.Check(c.KeepAs(ctx, "run", host.Lineage{Patch: "a"}))
			h.Says(hosttest.Must(c.Links(ctx, "run", nil)).Unknown, "older")
			h.Says(hosttest.Must(c.FreezeRound(ctx, "run", nil, host.Round{})).Run, "run/undo")
			_, err := c.FreezeRound(ctx, "run", nil, host.Round{Only: []string{"a"}})
			h.Fails(err, "older than theseusd")
			for _, order := range []model.HostRun{{Undo: true, UndoOf: "a"}, {Packages: []string{"a"}}} {
				_, err := c.Freeze(ctx, "run", nil, order)
				h.Fails(err, "older than theseusd")
			}
		})
	})
}

// The helper of release 1.6 reads the manifest of a package that is being staged, and does not know that field.
func TestRemote_OldHelperRefusesMigrations(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		key := hosttest.NewKey(h.T)
		hosttest.EditJSON(h, hosttest.FakeApp.File(records.AdoptionFile), func(a *records.Adoption) { a.Keys = []string{key.Public()} })
		pkg := strings.NewReader(h.Read(fixture{T: h.T, key: key}.build("1.0.2")))
		const refusal = `manifest.yaml, line 9, field "migrations": there is no such field: use one of name, version`
		fakeHelper(h, func(_ rootcall.Request, _ io.Reader, out *json.Encoder) {
			out.Encode(rootcall.Response{Level: 6, Kind: model.Refused, Error: refusal})
		})
		h.AsNobody(func() {
			err := rootcall.Open(host.Config{}).Install(h.Context(), pkg, pkg.Size(), nil)
			h.Fails(err, `the root helper is older than theseusd, and cannot read the manifest's field "migrations": `+
				host.UpdateHelper)
			fakehost.Equal(h, model.KindOf(err), model.Refused)
		})
	})
}
