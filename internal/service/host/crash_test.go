//go:build fault

package host

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/crash"
	"github.com/theseusd/theseus/staging"
)

// TestCrashingChild is the child process of TestKilledAtEveryStep. It runs the requested operation until it
// reaches its crash point.
func TestCrashingChild(t *testing.T) {
	action, argument, asked := strings.Cut(os.Getenv("ACTION"), " ")
	if !asked {
		t.Skip("runs as a child")
	}
	f := fixture{T: t, root: os.Getenv("ROOT")}
	f.Host = Open(Config{Root: f.root, Trust: func() (staging.Trust, error) { return staging.Trust{AllowUnsigned: true}, nil }})
	switch action {
	case "adopt":
		must(f.adopt(argument))
	case "install":
		f.check(f.install(argument))
	case "switch":
		f.switchTo(argument)
	case "release":
		must(Release(t.Context(), f.root, argument))
	}
}

func (f fixture) killed(point, action string) {
	f.Helper()
	child := exec.CommandContext(f.Context(), os.Args[0], "-test.run=^TestCrashingChild$")
	child.Env = append(os.Environ(), "THESEUS_CRASH="+point, "ROOT="+f.root, "ACTION="+action)
	if out, err := child.CombinedOutput(); err == nil || err.Error() != "signal: killed" {
		f.Fatalf("%s was not killed at %s: %v\n%s", action, point, err, out)
	}
}

func killedAdoption(f fixture, point string) {
	pkg := f.build("1.1.0")
	f.killed(point, "adopt "+pkg)
	f.wantFiles("1.0.0")
	if point != "adopt-record:before" && point != "adopt-done:after" {
		f.wantText(strings.Join(f.app().Issues, ""), "has not finished")
	}
	must(f.adopt(pkg))
	f.wantRunning("1.0.0")
	f.wantNoDrift()
	if strings.HasPrefix(point, "adopt-current") {
		return // adopting an additional path does not change the "current" link
	}
	image, later := f.app().Image, f.buildWith("1.1.0", f.withTool)
	f.write(f.root+tool, "old tool")
	f.killed(point, "adopt "+later)
	f.wantFiles("1.0.0")
	f.wantText(f.read(tool), "old tool")
	if again := must(f.adopt(later)); again.Image != image {
		f.Error("the current tree was replaced")
	}
	f.wantText(f.read(tool), "old tool")
	f.wantNoDrift()
}

func killedInstall(f fixture, point string) {
	pkg := f.build("1.1.0")
	must(f.adopt(pkg))
	f.killed(point, "install "+pkg)
	if got := f.app().Installed; len(got) != 1 {
		f.Errorf("installed: %v", got)
	}
	f.check(f.install(pkg))
	f.switchTo(f.imageOf(pkg))
	f.wantRunning("1.1.0")
}

func killedSwitch(f fixture, point string) {
	baseline := must(f.adopt(f.build("1.0.0"))).Image
	next := f.stage("1.1.0", "stop", `rm "$THESEUS_ROOT/running"`) // fails when repeated
	for _, to := range []struct{ image, version, kept string }{{next, "1.1.0", baseline}, {baseline, "1.0.0", ""}} {
		f.killed(point, "switch "+to.image)
		f.wantFiles(f.app().Version)
		if point == "switch-intent:before" {
			f.switchTo(to.image)
		} else if result := must(f.Resume(f.Context(), "app")); result.Failure != "" {
			f.Fatal(result.Failure)
		}
		f.wantRunning(to.version)
		f.wantNoDrift()
		if kept := f.app().Kept; kept != to.kept {
			f.Errorf("kept %q, want %q", kept, to.kept)
		}
	}
	f.wantText(f.read("/log"), "before-rollback")
}

func killedRelease(f fixture, point string) {
	must(f.adopt(f.build("1.0.0")))
	f.switchTo(f.stage("1.1.0"))
	f.killed(point, "release app")
	f.wantFiles("1.1.0")
	must(Release(f.Context(), f.root, "app"))
	f.wantFiles("1.1.0")
	f.wantPlain()
}

func TestKilledAtEveryStep(t *testing.T) {
	cases := map[string]func(fixture, string){"adopt": killedAdoption, "unpack": killedInstall, "switch": killedSwitch, "release": killedRelease}
	for _, name := range crash.HostPoints() {
		for _, point := range []string{name + ":before", name + ":after"} {
			t.Run(point, func(t *testing.T) {
				t.Parallel()
				kind, _, _ := strings.Cut(name, "-")
				cases[kind](installed(t), point)
			})
		}
	}
}
