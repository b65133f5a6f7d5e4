package host

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/internal/service/manifest"
)

func TestPlan_KeysAndUser(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, pkg := unitPackage(h)
		content := strings.NewReader(h.Read(pkg))
		_, proof, err := OpenPackage(h.Context(), content, content.Size())
		h.Check(err)
		key, other := []string{f.key.Public()}, []string{newKey(h.T).Public()}
		for _, c := range []struct {
			earlier adoption
			options AdoptOptions
			own     bool
		}{
			{adoption{}, AdoptOptions{DefaultKeys: key}, false},
			{adoption{}, AdoptOptions{Keys: key, DefaultKeys: key}, true},
			{adoption{Keys: other}, AdoptOptions{Keys: key, DefaultKeys: key}, false},
			{adoption{Keys: other}, AdoptOptions{Keys: key, DefaultKeys: other}, true},
			{adoption{Keys: key, OwnKeys: true}, AdoptOptions{DefaultKeys: other}, true},
		} {
			c.earlier.Format = format
			putJSON(h, fakeApp.file(adoptionFile), c.earlier)
			p := Plan{service: fakeApp, Manifest: manifest.Service{User: "nobody"}}
			h.Check(p.complete(h.Context(), proof, c.options))
			fakehost.Equal(h, p.Keys, key)
			fakehost.Equal(h, p.OwnKeys, c.own)
			fakehost.Equal(h, p.RunAs, "nobody")
			fakehost.Equal(h, p.Signer != "", true)
		}
		h.Files("-"+fakeApp.dir(), library+"/app.log")
		_, _, err = PlanAdoption(h.Context(), content, content.Size(), AdoptOptions{Keys: key})
		h.Fails(err, "suggests data or logs")
		h.Check(os.Chmod(treesDir, 0o777))
		h.AsNobody(func() {
			h.Fails(Plan{service: fakeApp, Manifest: manifest.Service{Paths: []string{program}}}.checkAccess(), "cannot write to /usr/bin")
		})
	})
}

func TestPlan_OverlappingPaths(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		fakeAdoption(h)
		h.Files("/alias -> usr")
		const taken = "belongs to the service app"
		for path, want := range map[string]string{library + "/main.py": taken, "/usr/bin": taken, "/alias/bin": taken, "/alias/lib/theseus-services/a/b": "keeps its own files", tool: ""} {
			_, err := Plan{service: service{name: "b"}, Manifest: manifest.Service{Paths: []string{path}}}.earlier()
			h.Fails(err, want)
		}
	})
}
