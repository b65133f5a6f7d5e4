package host

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// These names are for tests on a fakehost.Host only, because they have no root of their own.
var (
	wholeHost = OpenLocal(Config{Member: "n1"})
	fakeApp   = service{name: "app"}

	oldImage, newImage = "sha256:" + strings.Repeat("1", 64), "sha256:" + strings.Repeat("2", 64)
	oldTree, newTree   = fakeApp.treeDir(oldImage), fakeApp.treeDir(newImage)
)

const appUnit, webUnit = "app.service", "web.service"

// fakeCommands returns commands that a test changes by writing a file, such as /healthy. It also starts
// appUnit, and raises the short time limits.
func fakeCommands(h *fakehost.Host) map[manifest.Command]string {
	systemdLimit, healthyMargin = 5*time.Minute, 5*time.Minute
	h.Unit(appUnit, fakehost.Props{"WantedBy": []string{"multi-user.target"}})
	h.Files("/healthy=test -s /run/"+appUnit, "/running-version=echo 1.0.0")
	return map[manifest.Command]string{manifest.Healthy: ". /healthy", manifest.RunningVersion: ". /running-version"}
}

// fakeAdoption writes the records of app, which runs as appUnit from its first tree, oldTree. newTree is installed.
func fakeAdoption(h *fakehost.Host) {
	m := manifest.Service{Name: "app", Paths: []string{program, library}, Unit: appUnit, Timeout: 5 * time.Minute, ProbeTimeout: 5 * time.Minute, FailureThreshold: 1, Commands: fakeCommands(h)}
	for image, version := range map[string]string{oldImage: "1.0.0", newImage: "1.0.1"} {
		dir := fakeApp.treeDir(image)
		m.Version = version
		h.Files(dir+program+"*", dir+library+"/main.py")
		must(tree.WriteIndex(dir, fakeApp.index(image)))
		putJSON(h, dir+".json", treeRecord{Image: image, Baseline: image == oldImage, Manifest: m})
	}
	current := fakeApp.file(currentLink)
	h.Files(current+" -> "+filepath.Base(oldTree), program+" -> "+current+program, library+" -> "+current+library)
	putJSON(h, fakeApp.file(adoptionFile), adoption{Format: format, Paths: m.Paths, Unit: appUnit, RunAs: "root"})
}

func putJSON[T any](h *fakehost.Host, file string, value T) {
	h.Files(file + "=" + string(must(json.Marshal(value))))
}

func editJSON[T any](h *fakehost.Host, file string, edit func(*T)) {
	value := must(readJSON[T](file))
	edit(&value)
	putJSON(h, file, value)
}

// fakeRegistration registers a service that runs as NAME.service.
func fakeRegistration(h *fakehost.Host, name string, lines ...string) {
	fakeCommands(h)
	h.Unit(name + ".service")
	h.Files(envDir + "/" + name + ".yaml=unit: " + name + ".service\nprobe-timeout: 5m\nhealthy: . /healthy\n" + strings.Join(lines, "\n"))
}

// withDependent starts webUnit, which stops with appUnit.
func withDependent(h *fakehost.Host) {
	h.Unit(webUnit)
	h.Unit(appUnit, fakehost.Props{"RequiredBy": []string{webUnit}})
	h.On("Stop "+appUnit, func() error { h.Unit(appUnit, fakehost.Inactive); h.Unit(webUnit, fakehost.Inactive); return nil })
}

func execStart(args ...string) fakehost.Props {
	return fakehost.Props{"ExecStart": []fakehost.Exec{{Path: args[0], Args: args}}}
}

// wantFindings checks the text of each finding.
func wantFindings(h *fakehost.Host, got []model.Finding, want ...string) {
	h.Helper()
	if want = slices.DeleteFunc(want, func(text string) bool { return text == "" }); len(got) != len(want) {
		h.Fatalf("got %+v, want %q", got, want)
	}
	for i, f := range got {
		h.Says(f.What, want[i])
	}
}
