package deploy

import (
	"testing"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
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
		hosttest.FakeAdoption(h)
		in, path := installation{Service: hosttest.FakeApp, View: hosttest.Must(hosttest.FakeApp.View())}, hosttest.Library+"/"+c.name
		in.Links = map[string]string{path: "/var"}
		h.Files(hosttest.OldTree+path+" -> /var", ScratchTree(in.Service)+path+c.packaged)
		h.Fails(in.keepOutwardLinks(), c.err)
		fakehost.Equal(h, disk.SameLink(ScratchTree(in.Service)+path, c.target), true)
	})
}
