package host_test

import (
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

var writeSavedHost = flag.Bool("fixtures", false, "have this build write the saved host of the newest release, if that has none")

// The protocol level of the first release whose saved host has each part.
const (
	sinceServices = 7
	sincePatches  = 8 // also a registration, and the stop for a maintenance
	sinceUndo     = 9 // also the hold of a maintenance
	sinceWithheld = 10
	sinceNote     = 11
	sinceOutages  = 12
	sinceReturns  = 13 // also an attempt at a migration, and the records of backups and signers
)

// This build goes on with the files that each release has left on a host.
func TestRelease_SavedHost(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("runs the real package manager")
	}
	for _, program := range []string{"apt-get", "dpkg", "tar"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}
	for _, r := range released.All {
		if r.Level < sinceServices {
			continue
		}
		t.Run(r.Name(), func(t *testing.T) {
			file := filepath.Join("testdata", "released", r.Name()+".tar.gz")
			archive, err := os.ReadFile(file)
			switch {
			case err == nil:
				fakehost.Isolated(t, func(h *fakehost.Host) { checkSavedHost(h, r.Level, archive) })
			case *writeSavedHost && r == released.Newest():
				dir := hosttest.Must(os.OpenRoot(filepath.Dir(file))) // the host's mounts may hide it
				t.Cleanup(func() { dir.Close() })
				fakehost.Isolated(t, func(h *fakehost.Host) {
					h.Check(dir.WriteFile(filepath.Base(file), newSavedHost(h).write(), 0o644))
				}, "fixtures")
			default:
				t.Fatalf("%v: docs/dev/releases.md says how to write the fixtures of a release", err)
			}
		})
	}
}

func checkSavedHost(h *fakehost.Host, level int, archive []byte) {
	h.Check(os.WriteFile("/run/host.tar.gz", archive, 0o600))
	savedHost{Host: h}.sh("tar --extract --gzip --file /run/host.tar.gz -C /")
	s := newSavedHost(h)
	h.Check(json.Unmarshal([]byte(h.Read(savedImages)), &s.images))

	s.checkListed(level)
	s.checkInterruptedSwitch()
	if level >= sinceOutages {
		s.checkOutage()
	}
	if level >= sinceReturns {
		s.checkAttempt()
		s.checkReturns()
	}
	if level >= sincePatches {
		s.checkMaintenance(level)
		s.checkPatch(level)
	}
	if level >= sinceUndo {
		s.checkUndo()
	}
	s.checkBackup()
	s.checkSwitches()
	s.checkRelease()
}

// versionOf returns the version of a service that has an image, or else the image.
func (s savedHost) versionOf(name, image string) string {
	for _, version := range []string{"1.0.0", "1.1.0", "1.2.0"} {
		if image != "" && s.images[name+" "+version] == image {
			return version
		}
	}
	return image
}

func (s savedHost) checkListed(level int) {
	want := []string{`app "1.1.0" unit "app.service" paths [/opt/bin/app /opt/lib/app] kept "1.0.0" trees [1.0.0 1.1.0 1.2.0]`}
	if level >= sincePatches {
		want = append(want, `cache "" unit "cache.service" paths [] registered`)
	}
	if level >= sinceOutages {
		want = append(want, `db "1.0.0" unit "db.service" paths [/opt/bin/db /opt/lib/db] kept "" trees [1.0.0 1.1.0] held`)
	}
	if level >= sinceReturns {
		want = append(want, `shop "1.0.0" unit "shop.service" paths [/opt/bin/shop /opt/lib/shop] kept "1.2.0" trees [1.0.0 1.1.0 1.2.0]`)
	}
	want = append(want, `worker "1.1.0" unit "" paths [/opt/bin/worker /opt/lib/worker] kept "1.0.0" trees [1.0.0 1.1.0] switching`)
	var got []string
	for _, one := range hosttest.Must(s.client.Services(s.Context())) {
		line := fmt.Sprintf("%s %q unit %q paths %v", one.Name, one.Version, one.Place.Unit, one.Place.Paths)
		var trees []string
		for _, image := range one.Installed {
			trees = append(trees, s.versionOf(one.Name, image))
		}
		slices.Sort(trees)
		if one.Registered {
			line += " registered"
		} else {
			line += fmt.Sprintf(" kept %q trees %v", s.versionOf(one.Name, one.Kept), trees)
		}
		if one.Held {
			line += " held"
		}
		if one.Switching {
			line += " switching"
		}
		got = append(got, line)
		fakehost.Equal(s.Host, one.Issues, nil)
		s.Says(one.Failure, "")
		fakehost.Equal(s.Host, hosttest.Must(s.client.Drift(s.Context(), one.Name)), nil)
		s.Check(hosttest.WholeHost.CheckPrivileged(one.Name))
	}
	fakehost.Equal(s.Host, got, want)
}

func (s savedHost) wantRunning(name, version string) {
	s.Helper()
	p := hosttest.Must(s.client.Probe(s.Context(), name))
	if !p.Healthy || p.Version != version || p.Image != s.images[name+" "+version] {
		s.Errorf("want %s %s healthy, got %+v", name, version, p)
	}
	fakehost.Equal(s.Host, s.Read("/opt/lib/"+name+"/link"), version)
	fakehost.Equal(s.Host, hosttest.Must(s.client.Drift(s.Context(), name)), nil)
}

func (s savedHost) checkInterruptedSwitch() {
	s.succeeds(s.client.Resume(s.Context(), "worker"))
	s.wantRunning("worker", "1.1.0")
	s.switchTo("worker", "1.0.0")
	s.wantRunning("worker", "1.0.0")
}

func (s savedHost) checkOutage() {
	s.Says(s.Read("/run/db.service"), "")
	_, err := s.client.Switch(s.Context(), "db", s.images["db 1.1.0"])
	s.Fails(err, "db is kept stopped")
	s.succeeds(s.client.TakeStep(s.Context(), "db", s.images["db 1.1.0"], host.OutageOrder{Step: host.StepStart}))
	s.wantRunning("db", "1.1.0")
}

// checkAttempt repeats the order of the saved attempt, which must give its result and run nothing.
func (s savedHost) checkAttempt() {
	end := hosttest.Must(s.client.Advance(s.Context(), "shop", s.images["shop 1.1.0"], savedAttempt))
	if !end.Gone || end.Skipped || end.Failure != nil || !slices.Contains(end.Lines, "dropped") {
		s.Errorf("the attempt has ended with %+v", end)
	}
	backups := hosttest.Must(deploy.ListBackups(records.Service{Name: "shop"}))
	if len(backups) != 1 || backups[0].Reason != model.BackupForContract || backups[0].Version != "1.1.0" {
		s.Errorf("backups: %+v", backups)
	}
}

// checkReturns reverts the saved return, and returns to another kept release.
func (s savedHost) checkReturns() {
	s.wantRunning("shop", "1.0.0")
	s.switchTo("shop", "1.2.0")
	s.wantRunning("shop", "1.2.0")
	s.succeeds(s.client.Return(s.Context(), "shop", s.images["shop 1.1.0"]))
	s.wantRunning("shop", "1.1.0")

	tree := hosttest.Must(records.Service{Name: "shop"}.Tree(s.images["shop 1.1.0"]))
	fakehost.Equal(s.Host, tree.Signers, []string{hosttest.Must(staging.LoadKey(firstKey, "")).Public()})
}

func (s savedHost) checkMaintenance(level int) {
	fakehost.Equal(s.Host, s.Read("/run/cache.service") == "", level >= sinceUndo) // only a hold outlasts a boot
	s.Unit("cache.service", fakehost.Inactive)
	s.Calls()
	s.succeeds(s.client.Start(s.Context(), "cache"))
	s.Says(s.Calls(), "Start cache.service")
	if p := hosttest.Must(s.client.Probe(s.Context(), "cache")); !p.Healthy || p.Version != "7.0.0" {
		s.Errorf("after the maintenance: %+v", p)
	}
	s.Says(s.sh("find /etc -name 'theseus-hold-*'"), "")
	fakehost.Equal(s.Host, hosttest.Must(s.client.Needs(s.Context(), "")).Dependents["app"], []string{"cache"})
}

// wantDeb checks a package's version in dpkg, in its file and in its configuration.
func (s savedHost) wantDeb(name, version string) {
	s.Helper()
	got := []string{s.sh("dpkg-query --show --showformat '${Status} ${Version}' " + name), s.Read("/opt/debs/" + name), s.Read("/etc/" + name + ".conf")}
	fakehost.Equal(s.Host, got, []string{"install ok installed " + version, version, version})
}

func describeChanges(changes []model.PackageChange) (all []string) {
	for _, one := range changes {
		all = append(all, fmt.Sprintf("%s %s to %s (%s)", one.Name, one.From, one.To, one.LeftOut))
	}
	slices.Sort(all)
	return all
}

// checkPatch finishes the frozen patch. The repository no longer has its version.
func (s savedHost) checkPatch(level int) {
	ctx := s.Context()
	frozen := hosttest.Must(s.client.Freeze(ctx, "second", nil, model.HostRun{Patch: true}))
	fakehost.Equal(s.Host, describeChanges(frozen.Packages), []string{"tool 1 to 2 ()"})
	fakehost.Equal(s.Host, frozen.Needs.Pending, true)
	s.install("second")
	s.wantDeb("lib", "2")
	s.wantDeb("tool", "2")

	next := hosttest.Must(s.client.Freeze(ctx, "", nil, model.HostRun{Patch: true}))
	changes, leftOut := []string{"tool 2 to 3 ()", "withheld 1 to 2 ()"}, []string{"app", "excluded"}
	if level >= sinceWithheld {
		changes, leftOut = changes[:1], append(leftOut, "withheld")
	}
	fakehost.Equal(s.Host, describeChanges(next.Packages), changes)
	fakehost.Equal(s.Host, next.LeftOut, leftOut)

	pinned, _, err := patch.OpenLocal(host.Config{}).HostKeys(nil)
	s.Check(err)
	fakehost.Equal(s.Host, pinned.Keys, []string{hosttest.Must(staging.LoadKey(secondKey, "")).Public()})
	if level >= sinceNote {
		fakehost.Equal(s.Host, string(hosttest.Must(s.client.Note(ctx))), "note")
	}
}

// checkUndo takes both patches back. No repository has the old versions.
func (s savedHost) checkUndo() {
	for _, one := range [][2]string{{"second", "tool"}, {"first", "lib"}} {
		run := "undo-" + one[0]
		frozen, err := s.client.Freeze(s.Context(), run, nil, model.HostRun{Patch: true, Undo: true, UndoOf: one[0]})
		s.Check(err)
		fakehost.Equal(s.Host, describeChanges(frozen.Packages), []string{one[1] + " 2 to 1 ()"})
		s.install(run)
		s.wantDeb(one[1], "1")
	}
}

func (s savedHost) checkBackup() {
	backups := hosttest.Must(deploy.ListBackups(records.Service{Name: "app"}))
	if len(backups) != 1 || backups[0].Partial || backups[0].Time.IsZero() {
		s.Fatalf("backups: %+v", backups)
	}
	fakehost.Equal(s.Host, s.Read(backups[0].Path+"/dump"), "1.0.0\n")
}

func (s savedHost) checkSwitches() {
	s.wantRunning("app", "1.1.0")
	s.switchTo("app", "1.0.0")
	s.wantRunning("app", "1.0.0")
	fakehost.Equal(s.Host, s.Read("/run/rolled-back"), "n1 1.1.0 kept\n")
	s.switchTo("app", "1.2.0")
	s.wantRunning("app", "1.2.0")

	s.Fails(s.stage("app", "1.3.0", firstKey), "app accepts only packages that are signed with the keys of its adoption or their successors")
	s.Check(s.stage("app", "1.3.0", secondKey))
	s.switchTo("app", "1.3.0")
	s.wantRunning("app", "1.3.0")
}

// checkRelease ends the adoption of app. Its hold stays, because dpkg has another version on record.
func (s savedHost) checkRelease() {
	notes, err := adopt.Release(s.Context(), "", "app")
	s.Check(err)
	s.Says(strings.Join(notes, "\n"), "apt-mark unhold app")
	fakehost.Equal(s.Host, s.sh("apt-mark showhold; [ ! -L /opt/bin/app ]; /opt/bin/app"), "app\n1.3.0")
}
