// Package hosttest puts services, keys and patches on a fakehost.Host.
package hosttest

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

const Tool = "/usr/bin/tool"

// These names are for tests on a fakehost.Host only, because they have no root of their own.
var (
	WholeHost = records.OpenLocal(host.Config{Member: "n1"})
	FakeApp   = records.Service{Name: "app"}

	OldImage, NewImage = "sha256:" + strings.Repeat("1", 64), "sha256:" + strings.Repeat("2", 64)
	OldTree, NewTree   = FakeApp.TreeDir(OldImage), FakeApp.TreeDir(NewImage)
)

const AppUnit, WebUnit = "app.service", "web.service"

// FakeCommands returns commands that a test changes by writing a file, such as /healthy. It also starts
// appUnit, and raises the short time limits.
func FakeCommands(h *fakehost.Host) map[manifest.Command]string {
	records.SystemdLimit, records.HealthyMargin = 5*time.Minute, 5*time.Minute
	h.Unit(AppUnit, fakehost.Props{"WantedBy": []string{"multi-user.target"}})
	h.Files("/healthy=test -s /run/"+AppUnit, "/running-version=echo 1.0.0")
	return map[manifest.Command]string{manifest.Healthy: ". /healthy", manifest.RunningVersion: ". /running-version"}
}

// FakeAdoption writes the records of app, which runs as appUnit from its first tree, oldTree. newTree is installed.
func FakeAdoption(h *fakehost.Host) {
	m := manifest.Service{Name: "app", Paths: []string{Program, Library}, Unit: AppUnit, Timeout: 5 * time.Minute, ProbeTimeout: 5 * time.Minute, FailureThreshold: 1, Commands: FakeCommands(h)}
	for image, version := range map[string]string{OldImage: "1.0.0", NewImage: "1.0.1"} {
		dir := FakeApp.TreeDir(image)
		m.Version = version
		h.Files(dir+Program+"*", dir+Library+"/main.py")
		Must(tree.WriteIndex(dir, FakeApp.Index(image)))
		PutJSON(h, dir+".json", records.Tree{Image: image, Baseline: image == OldImage, Manifest: m})
	}
	current := FakeApp.File(records.CurrentLink)
	h.Files(current+" -> "+filepath.Base(OldTree), Program+" -> "+current+Program, Library+" -> "+current+Library)
	PutJSON(h, FakeApp.File(records.AdoptionFile), records.Adoption{Format: records.Format, Paths: m.Paths, Unit: AppUnit, RunAs: "root"})
}

func PutJSON[T any](h *fakehost.Host, file string, value T) {
	h.Files(file + "=" + string(Must(json.Marshal(value))))
}

func EditJSON[T any](h *fakehost.Host, file string, edit func(*T)) {
	value := Must(disk.ReadJSON[T](file))
	edit(&value)
	PutJSON(h, file, value)
}

// FakeRegistration registers a service that runs as NAME.service.
func FakeRegistration(h *fakehost.Host, name string, lines ...string) {
	FakeCommands(h)
	h.Unit(name + ".service")
	h.Files(records.EnvDir + "/" + name + ".yaml=unit: " + name + ".service\nprobe-timeout: 5m\nhealthy: . /healthy\n" + strings.Join(lines, "\n"))
}

// WithDependent starts webUnit, which stops with appUnit.
func WithDependent(h *fakehost.Host) {
	h.Unit(WebUnit)
	h.Unit(AppUnit, fakehost.Props{"RequiredBy": []string{WebUnit}})
	h.On("Stop "+AppUnit, func() error { h.Unit(AppUnit, fakehost.Inactive); h.Unit(WebUnit, fakehost.Inactive); return nil })
}

func ExecStart(args ...string) fakehost.Props {
	return fakehost.Props{"ExecStart": []fakehost.Exec{{Path: args[0], Args: args}}}
}

// WantFindings checks the text of each finding.
func WantFindings(h *fakehost.Host, got []model.Finding, want ...string) {
	h.Helper()
	if want = slices.DeleteFunc(want, func(text string) bool { return text == "" }); len(got) != len(want) {
		h.Fatalf("got %+v, want %q", got, want)
	}
	for i, f := range got {
		h.Says(f.What, want[i])
	}
}

// The service of these tests consists of a file and a directory. The file "running" simulates its supervisor,
// and holds the version that was started. Each command appends a line to the file "log".
const (
	Program = "/usr/bin/app"
	Library = "/usr/lib/app"
)

func Must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func NewKey(t *testing.T) staging.Key {
	path := filepath.Join(t.TempDir(), "key")
	if err := staging.Keygen(path, ""); err != nil {
		t.Fatal(err)
	}
	return Must(staging.LoadKey(path, ""))
}

// FakeDpkg gives dpkg version 1 of the package app, which owns program. want is "install" or "hold".
func FakeDpkg(h *fakehost.Host, want string) {
	h.Files("/var/lib/dpkg/status")
	h.Prints("dpkg")
	h.Prints("dpkg-query")
	h.Prints("dpkg-query --search", "app: "+Program)
	h.Prints("dpkg-query --show", want+" installed", "Package: app", "Version: 1", "Architecture: all", "")
}

func AppDeb(version string) manifest.Debs {
	return manifest.Debs{Own: []deb.Package{{Name: "app", Version: version, Arch: "all"}}}
}

const PatchUnit, AptLock = "theseus-patch.service", "/var/lib/dpkg/lock"

func EnabledDebian(h *fakehost.Host) {
	h.Debian()
	FakeCommands(h)
	h.Files(system.ConfigFile, "/run/systemd/container")
}

func BeginInstallation(h *fakehost.Host) {
	h.Files(system.PatchDir + "/current/attempt.1")
	h.Unit(PatchUnit, fakehost.Props{"ActiveState": "active"})
}

// KeyList returns the key list that follows before. It contains the given keys, and is signed by the key by.
func KeyList(before model.KeyList, by staging.Key, revoked []model.TrustedKey, keys ...staging.Key) model.KeyList {
	l := staging.KeyList{Number: 1, Threshold: 1}
	if before.List != "" {
		l = Must(staging.KeyListAfter(before.List))
	}
	l.Keys, l.Revoked = nil, revoked
	for _, key := range keys {
		l.Keys = append(l.Keys, model.TrustedKey{Name: key.ID(), Key: key.Public()})
	}
	text := Must(l.Text())
	return model.KeyList{List: text, Signatures: string(by.SignDocument([]byte(text), "keys"))}
}
