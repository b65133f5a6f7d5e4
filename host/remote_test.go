package host_test

import (
	"bufio"
	"bytes"
	"encoding/json"
	"io"
	"net"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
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
	fakehost.Each(t, map[string]testCase{
		"no answer":   {rootcall.OpStop, nil, model.Unavailable, "did not answer"},
		"problem":     {rootcall.OpStop, &rootcall.Response{Level: rootcall.HelperLevel, Error: "busy", Kind: model.Conflict}, model.Conflict, "busy"},
		"other error": {rootcall.OpSwitch, &rootcall.Response{Level: rootcall.HelperLevel, Error: "cause"}, "", "the root helper: cause"},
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
			}
		})
		h.Fails(err, c.want)
		fakehost.Equal(h, model.KindOf(err), c.kind)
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

// strictHelper plays a helper that reads its requests as an R, and refuses other fields. It counts those that it executes.
func strictHelper[R any](h *fakehost.Host, level int) *atomic.Int32 {
	var executed atomic.Int32
	l := hosttest.Must(net.Listen("unix", host.HelperSocket))
	h.Check(os.Chmod(host.HelperSocket, 0o666))
	h.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			a := rootcall.Response{Level: level}
			line, _ := bufio.NewReader(conn).ReadBytes('\n')
			if err := strictjson.Decode(line, new(R)); err != nil {
				a.Kind, a.Error = model.Malformed, "the root helper cannot read the request: "+err.Error()
			} else {
				executed.Add(1)
			}
			json.NewEncoder(conn).Encode(a)
			conn.Close()
		}
	}()
	return &executed
}

// request16 has the fields with which release 1.6 stops a service or reboots a host.
type request16 struct {
	Protocol  int           `json:"protocol"`
	Operation string        `json:"operation"`
	Member    string        `json:"member"`
	Services  []string      `json:"services"`
	Limit     time.Duration `json:"limit"`
	Boot      string        `json:"boot"`
}

type request17 struct {
	request16
	Attempt struct {
		ID        string `json:"id"`
		Migration string `json:"migration"`
	} `json:"attempt"`
}

type request18 struct {
	request17
	Backups []string `json:"backups"`
}

func TestRemote_OldestHelper(t *testing.T) {
	type testCase struct {
		start    func(*fakehost.Host, int) *atomic.Int32
		level    int
		refusal  string
		executed int32
	}
	const refusal = "the root helper is older than release 1.8: " + host.UpdateHelper
	fakehost.Each(t, map[string]testCase{
		"1.2": {strictHelper[request16], 0, refusal, 0},
		"1.6": {strictHelper[request16], 6, refusal, 0},
		"1.7": {strictHelper[request17], 7, refusal, 0},
		"1.8": {strictHelper[request18], 8, "", 2},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		executed := c.start(h, c.level)
		h.AsNobody(func() {
			r := rootcall.Open(host.Config{})
			_, err := r.Stop(h.Context(), "app")
			h.Says(host.ErrorText(err), c.refusal)
			_, err = r.Reboot(h.Context(), "first")
			h.Says(host.ErrorText(err), c.refusal)
		})
		fakehost.Equal(h, executed.Load(), c.executed)
	})
}
