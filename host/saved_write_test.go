package host_test

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/rootcall"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
	"github.com/theseusd/theseus/staging/pack"
)

// This file writes the fixture of TestRelease_SavedHost. A step that is added here needs a condition on the release
// there, because the earlier fixtures lack it.

// The files of the test itself in a saved host.
const (
	savedImages = "/var/saved/images.json" // by "SERVICE VERSION"
	firstKey    = "/var/saved/first.key"   // pinned at the adoptions; a key list has revoked it for app
	secondKey   = "/var/saved/second.key"  // its successor
)

// savedHost is a host with the real apt and dpkg.
type savedHost struct {
	*fakehost.Host
	client rootcall.Client
	images map[string]string
}

func newSavedHost(h *fakehost.Host) savedHost {
	h.Files("/usr/local/bin/systemctl*=#!/bin/sh\n", "/run/systemd/container",
		// The installation ends before the call does, so that no test has to wait for it.
		"/usr/local/bin/systemd-run*=#!/bin/sh\nfor script; do :; done\ncd \"${script%/*}\" && sh \"$script\"\n")
	h.Unit(hosttest.PatchUnit, fakehost.Inactive)
	h.Unit(attempt.UnitOf("shop"), fakehost.Inactive)
	for _, name := range []string{"app", "cache", "db", "shop"} {
		startIdleUnit(h, name)
	}
	return savedHost{h, rootcall.Open(host.Config{Member: "n1"}), map[string]string{}}
}

// startIdleUnit starts the unit of a service. Its command is the service's program and its process is an interpreter,
// which proves that it runs the adopted files.
func startIdleUnit(h *fakehost.Host, name string) {
	unit := name + ".service"
	var process atomic.Pointer[exec.Cmd]
	start := func() error {
		if h.Start(unit); process.Load() != nil || fakehost.Property[string](h, unit, "ActiveState") != "active" {
			return nil
		}
		idle := exec.Command("sh", "-c", "read line")
		idle.Dir = "/"
		hosttest.Must(idle.StdinPipe())
		if err := idle.Start(); err != nil {
			return err
		}
		process.Store(idle)
		h.Unit(unit, fakehost.Props{"MainPID": uint32(idle.Process.Pid)})
		return nil
	}
	h.On("Start "+unit, start)
	h.On("Stop "+unit, func() error {
		if idle := process.Swap(nil); idle != nil {
			idle.Process.Kill()
			idle.Wait() // it reports the kill
		}
		h.Unit(unit, fakehost.Inactive, fakehost.Props{"MainPID": uint32(0)})
		return nil
	})
	h.Unit(unit, fakehost.Inactive, hosttest.ExecStart("/opt/bin/"+name), fakehost.Props{"WantedBy": []string{"multi-user.target"}})
	h.Reload() // the drop-ins of a saved host hold some units
	h.Check(start())
}

func (s savedHost) sh(script string) string {
	s.Helper()
	out, err := exec.CommandContext(s.Context(), "sh", "-ec", script).CombinedOutput()
	if err != nil {
		s.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (s savedHost) succeeds(r host.Result, err error) {
	s.Helper()
	s.Check(err)
	if r.Failure != "" {
		s.Fatal(r.Failure)
	}
}

// serviceFiles returns the files of a version of a service below dir, for Files. They are not in /usr, because a
// tree has a link to each neighbour of its files.
func serviceFiles(dir, name, version string) []string {
	return []string{dir + "/opt/bin/" + name + "*=#!/bin/sh\necho " + version + "\n",
		dir + "/opt/lib/" + name + "/share/data=" + version, dir + "/opt/lib/" + name + "/link -> share/data"}
}

// withPackage builds a signed package of a service, and notes its image. Only worker has no unit.
func (s savedHost) withPackage(name, version, key string, use func(pkg *os.File, size int64) error) error {
	dir := s.TempDir()
	text := `unit: NAME.service
healthy: test -s /run/NAME.service
running-version: /opt/bin/NAME
backup: /opt/bin/NAME >"$THESEUS_BACKUP/dump"`
	if name == "worker" {
		text = `start: if [ -e /run/save ]; then sh /run/save; fi; /opt/bin/NAME >/run/NAME
stop: rm -f /run/NAME
healthy: test -s /run/NAME
running-version: cat /run/NAME`
	}
	if name == "shop" && version == "1.1.0" {
		text += `
migrations: [{name: drop, phase: contract, run: "echo dropped; touch /var/saved/dropped", check: "test -e /var/saved/dropped"}]`
	}
	text += `
name: NAME
version: ` + version + `
from: ">= 1.0"
timeout: 10m
probe-timeout: 5m
before-rollback: echo "$THESEUS_MEMBER $THESEUS_VERSION $SECRET" >/run/rolled-back
files: {/opt/bin/NAME: opt/bin/NAME, /opt/lib/NAME: opt/lib/NAME}`
	s.Files(append(serviceFiles(dir, name, version), dir+"/m.yaml="+strings.ReplaceAll(text, "NAME", name))...)
	signer, file := hosttest.Must(staging.LoadKey(key, "")), dir+"/package.zip"
	s.Check(pack.BuildFile(s.Context(), file, dir+"/m.yaml", pack.Options{Key: &signer}))
	facts := hosttest.Must(staging.VerifyFile(s.Context(), file, archivefile.DefaultLimits(), staging.Trust{AllowUnsigned: true}))
	s.images[name+" "+version] = facts.Services[0].Image
	pkg := hosttest.Must(os.Open(file))
	defer pkg.Close()
	return use(pkg, hosttest.Must(pkg.Stat()).Size())
}

func (s savedHost) stage(name, version, key string, lists ...model.KeyList) error {
	return s.withPackage(name, version, key, func(pkg *os.File, size int64) error {
		return s.client.Install(s.Context(), pkg, size, lists)
	})
}

func (s savedHost) switchTo(name, version string) {
	s.Helper()
	s.succeeds(s.client.Switch(s.Context(), name, s.images[name+" "+version]))
}

// adopt adopts version 1.0.0 of a service, and stages 1.1.0.
func (s savedHost) adopt(name string) {
	s.Check(s.withPackage(name, "1.0.0", firstKey, func(pkg *os.File, size int64) error {
		keys := []string{hosttest.Must(staging.LoadKey(firstKey, "")).Public()}
		plans, _, err := adopt.PlanAdoption(s.Context(), pkg, size, adopt.Options{Member: "n1", Keys: keys})
		s.Check(err)
		adopted, err := plans[0].Adopt(s.Context())
		s.images[name+" 1.0.0"] = adopted.Image
		return err
	}))
	s.Check(s.stage(name, "1.1.0", firstKey))
}

// deb builds a Debian package with a configuration file, or with the given files, and returns its path.
func (s savedHost) deb(name, version string, files ...string) string {
	const dir = "/run/deb"
	if len(files) == 0 {
		files = []string{dir + "/opt/debs/" + name + "=" + version, dir + "/etc/" + name + ".conf=" + version,
			dir + "/DEBIAN/conffiles=/etc/" + name + ".conf\n"}
	}
	s.Files("-" + dir)
	s.Files(append(files, dir+"/DEBIAN/control=Package: "+name+"\nVersion: "+version+
		"\nArchitecture: all\nMaintainer: none\nDescription: none\n")...)
	file := "/run/" + name + "_" + version + "_all.deb"
	s.sh("dpkg-deb -Znone --build " + dir + " " + file)
	return file
}

// offer makes some debs the whole content of the repository.
func (s savedHost) offer(debs ...string) {
	s.sh("rm -f /var/repo/* /var/lib/apt/lists/*Packages*")
	var index string
	for _, file := range debs {
		name, content := filepath.Base(file), s.Read(file)
		s.Files("/var/repo/" + name + "=" + content)
		index += fmt.Sprintf("%s\nFilename: ./%s\nSize: %d\nSHA256: %x\n\n",
			s.sh("dpkg-deb --field "+file), name, len(content), sha256.Sum256([]byte(content)))
	}
	s.Files("/var/repo/Packages=" + index)
}

// install installs a frozen patch.
func (s savedHost) install(run string) {
	s.Helper()
	s.Check(s.client.KeepAs(s.Context(), run, host.Lineage{Patch: run}))
	hosttest.Must(s.client.Patch(s.Context(), run))
	if end := hosttest.Must(s.client.Patch(s.Context(), run)); !end.Done || end.Failure != "" {
		s.Fatalf("the installation of %s: %+v", run, end)
	}
}

// write lets this build manage the host, and returns the host's files as a compressed tar file.
func (s savedHost) write() []byte {
	s.writeDebian()
	s.writeUpgraded()
	s.adopt("worker")
	s.writeRegistered()
	s.writePatches()
	s.writeMaintenance()
	s.writeOutage()
	s.writeReturned()

	// The start command takes the archive, which so holds what a power cut in a switch would leave. It omits
	// apt's caches and logs, and the empty files that reserve space for an undo.
	s.Files(savedImages+"="+string(hosttest.Must(json.Marshal(s.images))),
		"/run/save=tar --create --gzip --file /run/host.tar.gz --format=posix --pax-option=delete=atime,delete=ctime --sort=name "+
			"--numeric-owner --exclude='*pkgcache.bin' --exclude='*/reserve/*' --exclude='var/log/*.*' "+
			"-C / etc opt var -C "+fakehost.Layer+" usr")
	s.switchTo("worker", "1.1.0")
	return hosttest.Must(os.ReadFile("/run/host.tar.gz"))
}

func (s savedHost) writeDebian() {
	s.Files("/etc/os-release=ID=debian\nVERSION_ID=\"12\"\nVERSION_CODENAME=bookworm\n", "/etc/apt/preferences.d/", "/etc/apt/sources.list.d/",
		"/etc/apt/sources.list=deb [trusted=yes] copy:/var/repo ./\n",
		`/etc/apt/apt.conf.d/test=APT::Sandbox::User "root"; Acquire::Languages "none"; DPkg::Use-Pty "0"; APT::Cache-Start "200000";`,
		"/var/lib/dpkg/status", "/var/lib/dpkg/updates/", "/var/lib/dpkg/info/format=1", "/var/lib/apt/lists/partial/",
		"/var/cache/apt/archives/partial/", "/var/log/apt/", "/var/tmp/", "/var/repo/", "/var/saved/", "/etc/needrestart/conf.d/")
	s.sh(strings.Join([]string{"dpkg --install", s.deb("app", "1.0.0", serviceFiles("/run/deb", "app", "1.0.0")...),
		s.deb("lib", "1"), s.deb("tool", "1"), s.deb("excluded", "1"), s.deb("withheld", "1")}, " "))
	s.Files(append(serviceFiles("", "worker", "1.0.0"), "/run/worker=1.0.0")...)
	s.Check(staging.Keygen(firstKey, ""))
	s.Check(staging.Keygen(secondKey, ""))
}

// writeUpgraded upgrades app to 1.1.0 with a backup, replaces its key, and stages 1.2.0.
func (s savedHost) writeUpgraded() {
	s.adopt("app")
	s.Files("/etc/theseus/services/app.env=SECRET=kept\n")
	s.Check(os.Chmod("/etc/theseus/services/app.env", 0o600))
	s.succeeds(s.client.Run(s.Context(), "app", s.images["app 1.1.0"], manifest.Backup))
	s.switchTo("app", "1.1.0")
	first, second := hosttest.Must(staging.LoadKey(firstKey, "")), hosttest.Must(staging.LoadKey(secondKey, ""))
	list := hosttest.KeyList(model.KeyList{}, first, []model.TrustedKey{{Name: first.ID(), Key: first.Public()}}, second)
	s.Check(s.stage("app", "1.2.0", secondKey, list))
}

func (s savedHost) writeRegistered() {
	s.Files("/opt/bin/cache*=#!/bin/sh\n")
	text := "unit: cache.service\nprobe-timeout: 5m\nneeds: [app]\nhealthy: test -s /run/cache.service\nrunning-version: echo 7.0.0\n"
	m := hosttest.Must(manifest.ParseRegistered([]byte(text), "cache", nil))
	hosttest.Must(hosttest.Must(adopt.PlanRegistration(s.Context(), "", "n1", m)).Register(s.Context()))
}

// writePatches installs lib 2 in the patch "first", and freezes tool 2 in the patch "second".
func (s savedHost) writePatches() {
	ctx, order := s.Context(), model.HostRun{Patch: true}
	hosttest.Must(patch.Enable(ctx, ""))
	s.Check(patch.SetUndo("", true))
	s.Check(patch.PinHostKeys("", []string{hosttest.Must(staging.LoadKey(secondKey, "")).Public()}))
	s.sh("echo 'exclude: [excluded]' >>/etc/theseus/host.yaml")
	s.offer(s.deb("lib", "2"))
	hosttest.Must(s.client.Freeze(ctx, "first", nil, order))
	s.install("first")
	s.Check(s.client.Withhold(ctx, "", []model.PackageVersion{{Package: "withheld", Version: "2"}}, nil))
	s.Check(s.client.KeepNote(ctx, []byte("note")))
	s.offer(s.deb("tool", "2"))
	hosttest.Must(s.client.Freeze(ctx, "second", nil, order))
	s.offer(s.deb("app", "2"), s.deb("tool", "3"), s.deb("excluded", "2"), s.deb("withheld", "2"))
}

func (s savedHost) writeMaintenance() {
	s.succeeds(s.client.Stop(s.Context(), "cache"))
	s.Check(s.client.Hold(s.Context(), "cache"))
}

func (s savedHost) writeOutage() {
	s.Files(serviceFiles("", "db", "1.0.0")...)
	s.adopt("db")
	s.succeeds(s.client.TakeStep(s.Context(), "db", s.images["db 1.0.0"], host.OutageOrder{Step: host.StepStop, Services: []string{"db"}}))
}

// savedAttempt is the attempt at the migration of shop 1.1.0.
var savedAttempt = host.AttemptOrder{ID: "saved", Migration: "drop", BackUp: true, Start: true}

// writeReturned upgrades shop to 1.1.0 with a migration and then to 1.2.0, and returns it to 1.0.0.
func (s savedHost) writeReturned() {
	s.Files(serviceFiles("", "shop", "1.0.0")...)
	s.adopt("shop")
	s.switchTo("shop", "1.1.0")
	s.migrate()
	s.Check(s.stage("shop", "1.2.0", firstKey))
	s.switchTo("shop", "1.2.0")
	s.succeeds(s.client.Return(s.Context(), "shop", s.images["shop 1.0.0"]))
}

// migrate runs savedAttempt. The test's own process takes the place of the supervisor's unit.
func (s savedHost) migrate() {
	const launcher = "/usr/local/bin/systemd-run"
	script := s.Read(launcher)
	s.Files("/run/systemd/system/", launcher+"*=#!/bin/sh\n")
	hosttest.Must(s.client.Advance(s.Context(), "shop", s.images["shop 1.1.0"], savedAttempt))
	s.Check(attempt.Supervise(s.Context(), "/", "shop", savedAttempt.ID))
	s.Files("-/run/systemd/system", launcher+"*="+script)
}
