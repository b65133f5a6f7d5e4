package host

import (
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/internal/service/host/internal/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

func TestCheckRoom_LeavesMargin(t *testing.T) {
	fixture{T: t}.wantProblem(CheckRoom(t.TempDir(), 8e9<<20), model.Refused, "needs 9000000004 MiB")
}

func TestInstallOffer_FullDiskOrTreeInUse(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		f, file := unitPackage(h)
		fakeAdoption(h)
		editJSON(h, fakeApp.file(adoptionFile), func(a *adoption) { a.Keys = []string{f.key.Public()} })
		pkg, image := strings.NewReader(h.Read(file)), f.imageOf(file)
		o := must(wholeHost.offer(h.Context(), pkg, pkg.Size(), nil))
		o.Open = func(string) (*staging.Package, error) { return nil, syscall.ENOSPC }
		h.Fails(wholeHost.InstallOffer(h.Context(), o), "became full")
		putJSON(h, fakeApp.file(stateFile), state{Intent: &intent{From: oldImage, To: image}})
		h.Check(wholeHost.InstallOffer(h.Context(), o))
		h.Files("-" + fakeApp.file(stateFile))
		h.Check(f.install(file))
		fakehost.Equal(h, must(fakeApp.tree(image)).Image, image)
	})
}

func TestKeepOutwardLinks_InNextTree(t *testing.T) {
	type testCase struct{ name, packaged, target, err string }
	fakehost.Each(t, map[string]testCase{
		"missing":         {"data", "-other", "/var", ""},
		"empty directory": {"data", "/", "/var", ""},
		"own link":        {"data", " -> other", "other", ""},
		"own data":        {"data", "=a", "", "has its own"},
		"own code":        {"plugins", "/", "", ""},
	}, func(h *fakehost.Host, c testCase) {
		fakeAdoption(h)
		in, path := installation{service: fakeApp, view: must(fakeApp.view())}, library+"/"+c.name
		in.Links = map[string]string{path: "/var"}
		h.Files(oldTree+path+" -> /var", in.scratchTree()+path+c.packaged)
		h.Fails(in.keepOutwardLinks(), c.err)
		fakehost.Equal(h, sameLink(in.scratchTree()+path, c.target), true)
	})
}
