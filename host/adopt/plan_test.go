package adopt

import (
	"os"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model/manifest"
)

func TestPlan_OverlappingPaths(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		h.Files("/alias -> usr")
		const taken = "belongs to the service app"
		for path, want := range map[string]string{hosttest.Library + "/main.py": taken, "/usr/bin": taken, "/alias/bin": taken, "/alias/lib/theseus-services/a/b": "keeps its own files", hosttest.Tool: ""} {
			_, err := Plan{service: records.Service{Name: "b"}, Manifest: manifest.Service{Paths: []string{path}}}.earlier()
			h.Fails(err, want)
		}
	})
}

func TestPlan_NeedsWriteAccess(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files(records.TreesDir + "/")
		h.Check(os.Chmod(records.TreesDir, 0o777))
		h.AsNobody(func() {
			h.Fails(Plan{service: hosttest.FakeApp, Manifest: manifest.Service{Paths: []string{hosttest.Program}}}.checkAccess(), "cannot write to /usr/bin")
		})
	})
}
