package deploy

import (
	"testing"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
)

func TestKeepOutwardLinks_InNextTree(t *testing.T) {
	type testCase struct{ name, packaged, target, err string }
	fakehost.Each(t, map[string]testCase{
		"missing":         {"data", "-other", "/var", ""},
		"empty directory": {"data", "/", "/var", ""},
		"own link":        {"data", " -> other", "other", ""},
		"own data":        {"data", "=a", "", "has its own"},
		"own code":        {"plugins", "/", "", ""},
	}, func(h *fakehost.Host, c testCase) {
		FakeAdoption(h)
		in, path := installation{Service: FakeApp, View: Must(FakeApp.View())}, Library+"/"+c.name
		in.Links = map[string]string{path: "/var"}
		h.Files(OldTree+path+" -> /var", ScratchTree(in.Service)+path+c.packaged)
		h.Fails(in.keepOutwardLinks(), c.err)
		fakehost.Equal(h, disk.SameLink(ScratchTree(in.Service)+path, c.target), true)
	})
}
