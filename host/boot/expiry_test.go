package boot

import (
	"fmt"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/internal/testrig/needs"
)

func TestExpiryScript(t *testing.T) {
	needs.Program(t, "dpkg")
	const failed, later, own = "6.1.0-9-amd64", "6.1.0-10-amd64", "set timeout=3\n"
	for name, c := range map[string]struct {
		release        string
		enabled, stays bool
	}{
		"later kernel":  {release: later},
		"by hand":       {},
		"failed kernel": {release: failed, stays: true},
		"fallback":      {release: "6.1.0-8-amd64", stays: true},
		"enabled host":  {release: later, enabled: true, stays: true},
	} {
		t.Run(name, func(t *testing.T) {
			h, root := &fakehost.Host{T: t}, t.TempDir()
			below := strings.NewReplacer(" /", " "+root+"/", "=/", "="+root+"/")
			h.Files(root+expiryFile+"="+below.Replace(fmt.Sprintf(expiryScript, failed)),
				root+customFile+"="+own+hook, root+menuFile, root+keptInitrd)
			if c.enabled {
				h.Files(root + "/etc/theseus/host.yaml")
			}
			args := append([]string{"-e", root + expiryFile}, strings.Fields(c.release)...)
			h.Check(exec.CommandContext(t.Context(), "sh", args...).Run())
			rest, pinned := strings.CutSuffix(h.Read(root+customFile), hook)
			fakehost.Equal(h, rest, own)
			fakehost.Equal(h, pinned, c.stays)
			for _, file := range []string{menuFile, keptInitrd, expiryFile} {
				fakehost.Equal(h, stampOf(root+file) != 0, c.stays)
			}
		})
	}
}
