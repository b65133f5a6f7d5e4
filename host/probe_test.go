package host_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

func TestProbe_NoAnswer(t *testing.T) {
	for _, c := range []struct {
		fields []string
		want   string
	}{
		{[]string{"probe-timeout", "50ms", "healthy", "sleep 3600"}, "healthy did not end within 50ms"},
		{[]string{"leader", "is-laeder"}, "leader failed (exit status 127)"},
		{[]string{"leader", "kill -9 $$"}, "leader failed (signal: killed)"},
	} {
		f, _ := adopted(t)
		f.switchTo(f.stage("1.0.1", c.fields...))
		if p := hosttest.Must(f.Probe(t.Context(), "app")); p.Healthy || !strings.Contains(p.Reason, c.want) {
			t.Errorf("%q: got %+v", c.fields, p)
		}
	}
}

func TestProbe_FollowerExits255(t *testing.T) {
	f, _ := adopted(t, "leader", "exit 255")
	if p := hosttest.Must(f.Probe(t.Context(), "app")); !p.Healthy || p.Leader {
		t.Errorf("got %+v", p)
	}
}

func TestInspect_FindsBrokenCommandsInNewManifest(t *testing.T) {
	f, _ := adopted(t, "leader", "true")
	for want, fields := range map[string][]string{
		"": {"healthy", "true", "leader", "exit 0", "drain", "app"}, // a program that the tree contains
		"with the new manifest, healthy failed (exit status 7)":      {"healthy", "exit 7"},
		"with the new manifest, running-version prints nothing":      {"running-version", "true"},
		`the new manifest's running-version prints "2.0"`:            {"running-version", "echo 2.0"},
		"leader command answers false, and the current one true":     {"leader", "false"},
		"the manifest's undrain calls /usr/bin/no-balancer":          {"undrain", "/usr/bin/no-balancer up"},
		"its hand-over is from an earlier Redis recipe, and erases ": {"leader", "true", "hand-over", ": get-master-addr-by-name replicaof promoted run_id caught_up"},
	} {
		found := hosttest.Must(f.Inspect(t.Context(), "app", f.stage("1.0.1", fields...))).Findings
		if (want == "") != (len(found) == 0) || want != "" && (!strings.Contains(found[0].What, want) || found[0].Severity == model.Advice) {
			t.Errorf("%q: got %v", fields, found)
		}
	}
}

// idle starts a program that writes a line and then waits for input.
func (f fixture) idle(dir, program string, args ...string) int {
	cmd := exec.Command(program, args...)
	cmd.Dir = dir
	in, out := hosttest.Must(cmd.StdinPipe()), hosttest.Must(cmd.StdoutPipe())
	f.check(cmd.Start())
	f.Cleanup(func() { in.Close(); cmd.Wait() })
	hosttest.Must(out.Read(make([]byte, 1)))
	return cmd.Process.Pid
}

const idling = "echo; read -r _"

// withShell stages a version whose library has a copy of the shell, and a script.
func (f fixture) withShell(version string, fields ...string) string {
	pkg := f.buildWith(version, func(dir string) []string {
		f.write(dir+hosttest.Library+"/bin/server", string(hosttest.Must(os.ReadFile("/bin/sh"))))
		f.write(dir+hosttest.Library+"/main.py", idling)
		return nil
	}, fields...)
	f.check(f.install(pkg))
	return f.imageOf(pkg)
}

func TestProbe_ChecksProcessRunsAdoptedFiles(t *testing.T) {
	f, _ := adopted(t)
	lib, elsewhere := f.root+hosttest.Library, t.TempDir()
	for _, name := range []string{"server", "python3", "other"} {
		f.check(exec.Command("cp", "/bin/sh", elsewhere+"/"+name).Run())
	}
	f.write(elsewhere+"/main.py", idling)
	f.write(elsewhere+"/hotfix/app/main.py", idling)
	f.write(elsewhere+"/data/app/state", "")
	f.switchTo(f.withShell("1.0.1"))
	old, oldScript := f.idle("/", lib+"/bin/server", "-c", idling), f.idle("/", "/bin/sh", lib+"/main.py")
	f.switchTo(f.withShell("1.0.2"))
	f.check(exec.Command("cp", "-rL", lib, records.ReplacedFile(lib)).Run())
	s := records.Service{Root: f.root, Name: "app"}
	for name, c := range map[string]struct {
		pid  int
		want string
	}{
		"the program":                          {f.idle("/", lib+"/bin/server", "-c", idling), ""},
		"a script":                             {f.idle("/", "/bin/sh", lib+"/main.py"), ""},
		"an interpreter in the directory":      {f.idle(lib, elsewhere+"/python3", "-c", idling), ""},
		"an interpreter above the directory":   {f.idle(f.root+"/usr/lib", elsewhere+"/python3", "-c", idling), ""},
		"an interpreter elsewhere":             {f.idle(f.root+"/usr", elsewhere+"/python3", "-c", idling), "runs none of the adopted files"},
		"a copy in the working directory":      {f.idle(elsewhere+"/hotfix", elsewhere+"/python3", lib+"/main.py"), "looks for its code in " + elsewhere + "/hotfix/app"},
		"a copy on the search path":            {f.idle("/", "/usr/bin/env", "PYTHONPATH=/none:"+elsewhere+"/hotfix", elsewhere+"/python3", lib+"/main.py"), "looks for its code in"},
		"data of the same name":                {f.idle(elsewhere+"/data", elsewhere+"/python3", lib+"/main.py"), ""},
		"the earlier program":                  {old, "not in the current tree"},
		"a program that had replaced the link": {f.idle("/", records.ReplacedFile(lib)+"/bin/server", "-c", idling), "not in the current tree"},
		"the earlier script":                   {oldScript, "not in the current tree"},
		"a copy of the program":                {f.idle(lib, elsewhere+"/server", lib+"/main.py"), "another copy of " + lib + "/bin/server"},
		"a copy of the script":                 {f.idle(lib, elsewhere+"/python3", elsewhere+"/main.py"), "another copy of " + lib + "/main.py"},
		"a stranger in the directory":          {f.idle(lib, elsewhere+"/other", "-c", idling), "runs none of the adopted files"},
	} {
		stale, unproven := instance.Proof(s, hosttest.Must(s.ReadCurrent()), unit.State{Processes: []int{c.pid}})
		if got := stale + unproven; (got == "") != (c.want == "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

// The manifest's stop and start commands do not affect the process.
func TestProbe_ProcessWithoutUnit(t *testing.T) {
	f, _ := adopted(t)
	f.switchTo(f.withShell("1.0.1"))
	f.idle("/", f.root+hosttest.Library+"/bin/server", "-c", idling)
	first := hosttest.Must(f.Probe(t.Context(), "app"))
	f.switchTo(f.withShell("1.0.2"))
	stale := hosttest.Must(f.Probe(t.Context(), "app"))
	f.idle("/", f.root+hosttest.Library+"/bin/server", "-c", idling)
	second := hosttest.Must(f.Probe(t.Context(), "app"))
	if first.Process == "" || second.Process == "" || first.Process == second.Process || first.Stale+second.Stale != "" || stale.Stale == "" {
		t.Errorf("first %+v\nafter the switch %+v\nafter a start %+v", first, stale, second)
	}
}

func TestAdopt_UpdatedWithoutRestart(t *testing.T) {
	f := installed(t)
	server := f.root + hosttest.Library + "/server"
	f.check(exec.Command("cp", "/bin/sh", server).Run())
	f.idle("/", server, "-c", idling)
	f.check(exec.Command("cp", "--remove-destination", "/bin/sh", server).Run())
	_, err := f.adopt(f.build("1.0.0"))
	f.wantProblem(err, model.Refused, "/server (deleted), so the installed files may not be version 1.0.0")
}

func TestSwitch_RestartWithoutUnit(t *testing.T) {
	for want, fields := range map[string][]string{
		"no process of app has ended": {"stop", "true", "probe-timeout", "50ms"},
		"":                            {"stop", `[ ! -e "$THESEUS_ROOT/pid" ] || kill -9 $(cat "$THESEUS_ROOT/pid")`, "probe-timeout", "5m"},
	} {
		f, _ := adopted(t)
		image := f.withShell("1.0.1", fields...)
		f.switchTo(image)
		f.write(f.root+"/pid", strconv.Itoa(f.idle("/", f.root+hosttest.Library+"/bin/server", "-c", idling)))
		if got := hosttest.Must(f.Switch(t.Context(), "app", image)).Failure; (got == "") != (want == "") || !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q", fields, got, want)
		}
	}
}

func TestProbe_DetectsOtherLoadedCopy(t *testing.T) {
	f, elsewhere := installed(t), t.TempDir()
	const jar, shared = "/usr/share/java/app.jar", "/usr/lib/libapp.so.1"
	files := func(dir string) []string {
		for _, file := range []string{jar, shared, hosttest.Library + "/util.jar"} {
			f.write(dir+file, "code")
			f.check(os.Chmod(dir+file, 0o644))
			f.write(elsewhere+"/"+filepath.Base(file), "code")
		}
		return []string{jar, shared}
	}
	files(f.root)
	hosttest.Must(f.adopt(f.buildWith("1.0.0", files)))
	s, util := records.Service{Root: f.root, Name: "app"}, f.root+hosttest.Library+"/util.jar"
	for _, c := range []struct{ classPath, opens, copyOf string }{
		{f.root + jar, util, ""},
		{elsewhere + "/app.jar:" + f.root + jar, util, jar},
		{f.root + jar, elsewhere + "/libapp.so.1", shared},
		{elsewhere + "/util.jar:" + util, util, hosttest.Library + "/util.jar"},
		{util + ":" + elsewhere + "/util.jar", elsewhere + "/util.jar", ""},
	} {
		pid := f.idle("/", "/usr/bin/env", "FILE="+c.opens, "/bin/sh", "-c", `exec 3<"$FILE"; `+idling, c.classPath)
		_, got := instance.Proof(s, hosttest.Must(s.ReadCurrent()), unit.State{Processes: []int{pid}})
		if (got == "") != (c.copyOf == "") || got != "" && !strings.HasSuffix(got, "another copy of "+f.root+c.copyOf) {
			t.Errorf("%+v: got %q", c, got)
		}
	}
}

// anyLibrary returns the contents of a library that can be preloaded.
func (f fixture) anyLibrary() string {
	mapped := proc.Mappings(f.idle("/", "/bin/sh", "-c", idling))
	libc := slices.IndexFunc(mapped, func(u proc.Use) bool { return strings.Contains(u.Path, "/libc.") })
	return string(hosttest.Must(os.ReadFile(mapped[libc].Path)))
}

func TestProbe_OtherCopyOfModule(t *testing.T) {
	const shared = "/usr/lib/libapp.so.1.2"
	f := installed(t)
	f.write(f.root+shared, "first")
	hosttest.Must(f.adopt(f.buildWith("1.0.0", func(dir string) []string { f.write(dir+shared, "first"); return []string{shared} })))
	code := f.anyLibrary()
	pkg := f.buildWith("1.0.1", func(dir string) []string {
		f.write(dir+hosttest.Library+"/bin/server", string(hosttest.Must(os.ReadFile("/bin/sh"))))
		f.write(dir+hosttest.Library+"/mod_a.so", code)
		f.write(dir+shared, code)
		return []string{shared}
	})
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	s, other := records.Service{Root: f.root, Name: "app"}, t.TempDir()
	for module, fails := range map[string]bool{f.root + hosttest.Library + "/mod_a.so": false, other + "/mod_a.so": true,
		f.root + shared: false, other + "/libapp.so.1.3": true, other + "/libapp.so.2": false, records.ReplacedFile(f.root + shared): true} {
		if !disk.Exists(module) {
			f.write(module, code)
		}
		pid := f.idle("/", "/usr/bin/env", "LD_PRELOAD="+module, f.root+hosttest.Library+"/bin/server", "-c", idling)
		if stale, unproven := instance.Proof(s, hosttest.Must(s.ReadCurrent()), unit.State{Processes: []int{pid}}); (stale+unproven != "") != fails {
			t.Errorf("%s: got %q", module, stale+unproven)
		}
	}
}

func TestProbe_UnitIsDown(t *testing.T) {
	const advice, down = "healthy failed: connection refused: set REDIS_PORT", "redis.service is inactive"
	p := host.Probe{Reason: advice, NoVersion: advice}
	p.AddUnit(unit.State{Description: down, Down: true})
	if p.Reason != down || p.NoVersion != down {
		t.Errorf("got %+v", p)
	}
}
