package host

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// fakeHelper answers each request on the helper's socket. in has the bytes after the request.
func fakeHelper(h *fakehost.Host, answer func(q Request, in io.Reader, out *json.Encoder)) {
	l := must(net.Listen("unix", HelperSocket))
	h.Check(os.Chmod(HelperSocket, 0o666))
	h.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			var q Request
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
		q    Request
		a    *Response
		kind model.Kind
		want string
	}
	old := &Response{Level: 1, Error: "cause"}
	fakehost.Each(t, map[string]testCase{
		"no answer":                 {Request{}, nil, model.Unavailable, "did not answer"},
		"problem":                   {Request{Operation: OpStop}, &Response{Level: HelperLevel, Error: "busy", Kind: model.Conflict}, model.Conflict, "busy"},
		"old helper, old operation": {Request{Operation: OpSwitch}, old, "", "the root helper: cause"},
		"old helper, reboot":        {Request{Operation: OpReboot}, old, model.Refused, "older than theseusd"},
		"old helper, stop":          {Request{Operation: OpStop}, old, model.Refused, "older than theseusd"},
		"old helper, rank":          {Request{Operation: OpRun, Command: manifest.Rank}, old, model.Refused, "older than theseusd"},
	}, func(h *fakehost.Host, c testCase) {
		fakeHelper(h, func(_ Request, _ io.Reader, out *json.Encoder) {
			if c.a != nil {
				out.Encode(c.a)
			}
		})
		_, err := remote{limit: time.Hour}.call(h.Context(), c.q, nil)
		h.Fails(err, c.want)
		fakehost.Equal(h, model.KindOf(err), c.kind)
	})
}

func TestRemote_OlderHelpers(t *testing.T) {
	type testCase struct {
		level             int
		handOver          Operation
		reason, noVersion string
		findings          []string
	}
	fakehost.Each(t, map[string]testCase{
		"level 0": {0, OpRun, "has failed", "prints nothing", []string{"cannot stop and start web.service", "does not try", "cannot run the manifest's rank"}},
		"level 1": {1, OpRun, "", "", []string{"cannot run the manifest's rank"}},
		"level 2": {2, OpHandOver, "", "", nil},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		withDependent(h)
		h.Unit(appUnit, fakehost.Failed)
		editJSON(h, newTree+".json", func(t *treeRecord) { t.Manifest.Commands[manifest.Rank] = "echo 1" })
		fakeHelper(h, func(q Request, _ io.Reader, out *json.Encoder) {
			a := Response{Level: c.level, Probe: Probe{Healthy: true}, Result: Result{Failure: string(q.Operation)}}
			if c.level < map[Operation]int{OpInspect: 1, OpHandOver: 2}[q.Operation] {
				a.Error = "has no operation"
			}
			if q.Operation == OpProbe && q.Limit <= 5*time.Minute {
				a.Error = "no time is left for systemd"
			}
			if q.Done < 0 {
				a.Error = "refused"
			}
			out.Encode(a)
		})
		r := remote{limit: time.Hour}
		p := must(r.Probe(h.Context(), "app"))
		h.Says(p.Reason, c.reason)
		h.Says(p.NoVersion, c.noVersion)
		wantFindings(h, must(r.Inspect(h.Context(), "app", newImage)).Findings, c.findings...)
		for _, done := range []int{0, -1} { // a current helper's refusal is final
			result, _ := r.HandOver(h.Context(), "app", newImage, nil, done)
			fakehost.Equal(h, result.Failure, string(c.handOver))
		}
		h.Unit(webUnit, fakehost.Inactive)
		wantFindings(h, must(fakeApp.inspectForOld(h.Context(), newImage)).Findings, "does not try")
	})
}

func TestRouter_UsesHelperWithoutRoot(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		r := router{wholeHost}
		h.AsNobody(func() { // an unused host has no helper
			fakehost.Equal(h, must(r.Needs(h.Context(), "")).Boot.ID, "first")
			wantFindings(h, must(r.Check(h.Context(), model.HostRun{})), "not enabled")
			_, err := r.Needs(h.Context(), "run")
			h.Fails(err, "cannot be reached")
		})
		fakeAdoption(h)
		issues := func() string { return strings.Join(must(r.Services(h.Context()))[0].Issues, "\n") }
		h.Says(issues(), "")
		h.AsNobody(func() { h.Says(issues(), "needs the root helper, because it runs as the unit") })
		pkg := []byte(h.Read(fixture{T: h.T, key: newKey(h.T)}.build("1.0.2")))
		fakeHelper(h, func(q Request, in io.Reader, out *json.Encoder) {
			if q.Operation == OpInstall {
				out.Encode(Response{Send: true})
				if got, _ := io.ReadAll(io.LimitReader(in, q.Size)); !bytes.Equal(got, pkg) {
					return
				}
			}
			out.Encode(Response{Level: HelperLevel, Error: "got " + string(q.Operation)})
		})
		h.AsNobody(func() {
			h.Says(issues(), "no keys were pinned")
			h.Fails(r.Prune(h.Context(), "app", nil), "got prune")
			h.Fails(r.Install(h.Context(), bytes.NewReader(pkg), int64(len(pkg)), nil), "got install")
			_, err := r.Status(h.Context())
			h.Fails(err, "got status")
		})
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Keys = []string{"key"} })
		h.Check(os.Chmod(fakeApp.dir(), 0o777))
		h.AsNobody(func() {
			h.Says(issues(), "")
			h.Fails(fakeApp.checkDirectAccess(adoption{RunAs: "root"}), "run as the user root")
			h.Check(fakeApp.checkDirectAccess(adoption{RunAs: "nobody"}))
		})
	})
}
