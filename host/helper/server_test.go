package helper

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/pack"
)

// fixture is a helper with its own root directory, in which version 1.0.0 of the service "app" is adopted.
type fixture struct {
	*testing.T
	root string
	key  staging.Key
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func (f fixture) check(err error) {
	f.Helper()
	if err != nil {
		f.Fatal(err)
	}
}

func (f fixture) write(file, text string) {
	f.check(os.MkdirAll(filepath.Dir(file), 0o755))
	f.check(os.WriteFile(file, []byte(text), 0o644))
}

func (f fixture) newKey() *staging.Key {
	path := filepath.Join(f.TempDir(), "key")
	f.check(staging.Keygen(path, ""))
	return new(must(staging.LoadKey(path, "")))
}

// build returns a package whose stop command blocks while the file "gate" exists.
func (f fixture) build(version string, key *staging.Key) []byte {
	dir := f.TempDir()
	f.write(dir+"/app", version)
	f.write(dir+"/app.yaml", `name: app
version: `+version+`
files: {/app: app}
start: cd "$THESEUS_ROOT"; cp app started
stop: cd "$THESEUS_ROOT"; touch stopping; while [ -e gate ]; do sleep 0.01; done
healthy: "true"
drain: printenv | grep _MEMBER= > "$THESEUS_ROOT/member"
running-version: cat "$THESEUS_ROOT/app"
`)
	f.check(pack.BuildFile(f.Context(), dir+"/app.zip", dir+"/app.yaml", pack.Options{Key: key}))
	return must(os.ReadFile(dir + "/app.zip"))
}

func start(t *testing.T, pinned bool, caller int) fixture {
	t.Parallel()
	f := fixture{T: t, root: t.TempDir()}
	f.key = *f.newKey()
	f.write(f.root+"/app", "1.0.0")
	pkg, o := f.build("1.0.0", &f.key), adopt.Options{Root: f.root, DefaultMember: "n1"}
	if pinned {
		o.Keys = []string{f.key.Public()}
	}
	plans, _, err := adopt.PlanAdoption(t.Context(), bytes.NewReader(pkg), int64(len(pkg)), o)
	f.check(err)
	must(plans[0].Adopt(t.Context()))

	l := must(net.ListenUnix("unix", &net.UnixAddr{Name: f.root + "/s"}))
	ctx, stop := context.WithCancel(context.Background())
	ended := make(chan error)
	go func() {
		ended <- Server{Root: f.root, Callers: []int{caller}, Log: slog.New(slog.DiscardHandler)}.Serve(ctx, l)
	}()
	t.Cleanup(func() { stop(); f.check(<-ended) })
	return f
}

func request(op rootcall.Operation) rootcall.Request {
	return rootcall.Request{Protocol: rootcall.Protocol, Operation: op, Member: "n1", Services: []string{"app"}}
}

func (f fixture) send(line []byte) net.Conn {
	conn := must(net.Dial("unix", f.root+"/s"))
	f.Cleanup(func() { conn.Close() })
	conn.SetDeadline(time.Now().Add(2 * time.Minute))
	conn.Write(append(line, '\n')) // ignore the error: the helper may refuse before it reads the request
	return conn
}

func (f fixture) receive(conn net.Conn) (a rootcall.Response) {
	f.Helper()
	f.check(json.NewDecoder(conn).Decode(&a))
	return a
}

func (f fixture) call(q rootcall.Request) rootcall.Response {
	return f.receive(f.send(must(json.Marshal(q))))
}

// install sends the helper the proof for the package "offered". If the helper asks for the content, install
// sends the package "sent", which may be a different one.
func (f fixture) install(offered, sent []byte) (a rootcall.Response, asked bool) {
	_, proof, err := deploy.OpenPackage(f.Context(), bytes.NewReader(offered), int64(len(offered)))
	f.check(err)
	q := request(rootcall.OpInstall)
	q.Proof, q.Size = proof, int64(len(sent))
	conn := f.send(must(json.Marshal(q)))
	if a = f.receive(conn); !a.Send {
		return a, false
	}
	must(conn.Write(sent))
	return f.receive(conn), true
}

func (f fixture) app() host.Service {
	return must(records.OpenLocal(host.Config{Root: f.root}).Services(f.Context()))[0]
}

func (f fixture) wantRefusal(a rootcall.Response, kind model.Kind, text string) {
	f.Helper()
	if a.Kind != kind || !strings.Contains(a.Error, text) {
		f.Errorf("got %+v, want %s with %q", a, kind, text)
	}
}

func (f fixture) await(file, text string) {
	f.Helper()
	for late := time.Now().Add(2 * time.Minute); time.Now().Before(late); time.Sleep(2 * time.Millisecond) {
		if got, err := os.ReadFile(f.root + file); err == nil && string(got) == text {
			return
		}
	}
	f.Fatalf("waited in vain for %q in %s", text, file)
}

func TestServer_RefusesOtherUser(t *testing.T) {
	f := start(t, true, os.Geteuid()+1)
	f.wantRefusal(f.call(request(rootcall.OpProbe)), model.Forbidden, "does not serve user")
}

func TestServer_NoPinnedKeys(t *testing.T) {
	f := start(t, false, os.Geteuid())
	f.wantRefusal(f.call(request(rootcall.OpProbe)), model.Refused, "no keys were pinned")
}

func TestServer_RefusesBadRequests(t *testing.T) {
	f := start(t, true, os.Geteuid())
	const head = `{"protocol": 1, "member": "n1", `
	run := fmt.Sprintf(head+`"services": ["app"], "operation": "run", "image": %q, `, f.app().Image)
	for _, c := range []struct {
		line string
		kind model.Kind
		text string
	}{
		{`{"protocol": 2, "new": 1}`, model.Refused, "speaks protocol 1"},
		{`not json`, model.Malformed, "cannot read"},
		{strings.Repeat(" ", maxRequest+1), model.TooLarge, "may have"},
		{head + `"services": ["app"], "operation": "probe", "env": ["A=b"]}`, model.Malformed, "env"},
		{head + `"services": [], "operation": "probe"}`, model.Malformed, "0 services"},
		{head + `"services": ["app"], "operation": "adopt"}`, model.Refused, "no operation"},
		{head + `"services": ["other"], "operation": "probe"}`, model.NotFound, "not adopted"},
		{head + `"services": ["../theseus-services/app"], "operation": "probe"}`, model.NotFound, "not the name"},
		{head + `"services": ["app"], "operation": "switch", "image": "sha256:../app/state"}`, model.Refused, "not an image"},
		{`{"protocol": 1, "member": "../x", "services": ["app"], "operation": "probe"}`, model.Malformed, "letters, digits"},
		{run + `"command": "stop"}`, model.Refused, "not a command"},
		{run + `"command": "id"}`, model.Refused, "not a command"},
	} {
		f.wantRefusal(f.receive(f.send([]byte(c.line))), c.kind, c.text)
	}
}

func TestServer_RefusesFilesWritableByOthers(t *testing.T) {
	f := start(t, true, os.Geteuid())
	f.write(f.root+"/etc/theseus/services/app.env", "A=b")
	for _, path := range []string{"/etc/theseus/services/app.env", "/etc/theseus", "/usr/lib/theseus-services/app/adoption.json", "/usr/lib/theseus-services/app"} {
		f.check(os.Chmod(f.root+path, 0o775))
		f.wantRefusal(f.call(request(rootcall.OpProbe)), model.Refused, "can change "+f.root+path+",")
		f.check(os.Chmod(f.root+path, 0o755))
	}
	if a := f.call(request(rootcall.OpProbe)); !a.Probe.Healthy {
		t.Errorf("%+v", a)
	}
	if os.Geteuid() == 0 {
		f.check(os.Chown(f.root+"/etc/theseus/services/app.env", 1, 1))
		f.wantRefusal(f.call(request(rootcall.OpProbe)), model.Refused, "can change")
	}
}

func TestInstall_AcceptsOnlyVerifiedPackage(t *testing.T) {
	f := start(t, true, os.Geteuid())
	good, unsigned, foreign := f.build("1.0.1", &f.key), f.build("1.0.2", nil), f.build("1.0.2", f.newKey())
	for _, pkg := range [][]byte{unsigned, foreign} {
		a, asked := f.install(pkg, pkg)
		if f.wantRefusal(a, model.Refused, "keys of its adoption"); asked {
			t.Error("the helper took the bytes of an untrusted package")
		}
	}
	a, _ := f.install(good, foreign)
	f.wantRefusal(a, model.Refused, "not the one whose signature was verified")
	if got := f.app().Installed; len(got) != 1 {
		t.Errorf("installed: %v", got)
	}
	for _, wantAsked := range []bool{true, false} {
		if a, asked := f.install(good, good); a.Error != "" || asked != wantAsked {
			t.Errorf("%+v, asked for the bytes: %v", a, asked)
		}
	}
}

func TestSwitch_CallerDisconnects(t *testing.T) {
	f := start(t, true, os.Geteuid())
	pkg := f.build("1.0.1", &f.key)
	f.install(pkg, pkg)
	q := request(rootcall.OpSwitch)
	q.Image = slices.DeleteFunc(f.app().Installed, func(image string) bool { return image == f.app().Image })[0]
	f.write(f.root+"/gate", "")
	conn := f.send(must(json.Marshal(q)))
	f.await("/stopping", "")
	conn.Close()
	f.call(request(rootcall.OpProbe))
	f.check(os.Remove(f.root + "/gate"))
	f.await("/started", "1.0.1")
}

func TestKeys_ListRevokesKeyWithoutInstall(t *testing.T) {
	f := start(t, true, os.Geteuid())
	text := must(staging.KeyList{Number: 1, Threshold: 1, Keys: []model.TrustedKey{{Name: "next", Key: f.newKey().Public()}}}.Text())
	q := request(rootcall.OpKeys)
	q.Lists = []model.KeyList{{List: text, Signatures: string(f.key.SignDocument([]byte(text), "keys"))}}
	if a := f.call(q); a.Error != "" {
		t.Fatal(a.Error)
	}
	pkg := f.build("1.0.1", &f.key)
	a, _ := f.install(pkg, pkg)
	f.wantRefusal(a, model.Refused, "keys of its adoption")
}

func TestMemberName_CannotBeChangedByCaller(t *testing.T) {
	f := start(t, true, os.Geteuid())
	dir, q := f.root+"/usr/lib/theseus-services/app/", request(rootcall.OpRun)
	q.Image, q.Command = f.app().Image, "drain"
	drain := func(caller, want string) {
		q.Member = caller
		a := f.call(q)
		if got, _ := os.ReadFile(f.root + "/member"); string(got) != "THESEUS_MEMBER="+want+"\n" {
			t.Errorf("%s called: %q, %+v", caller, got, a)
		}
	}
	drain("n2", "n1")
	f.check(os.Remove(dir + "member.json")) // as after the adoption by an earlier release
	drain("n3", "n3")
	drain("n4", "n3")

	record := dir + strings.TrimPrefix(q.Image, "sha256:") + ".json"
	f.write(record, strings.Replace(string(must(os.ReadFile(record))), "_MEMBER", "THESEUS_MEMBER", 1))
	f.wantRefusal(f.call(q), model.Refused, "--member n4")
}
