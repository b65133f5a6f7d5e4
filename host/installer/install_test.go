package installer

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestInstallScript_NamesFailedCommand(t *testing.T) {
	for _, field := range []string{"before", "after"} {
		p := pkgmgr.Patch{Dir: t.TempDir()}
		for _, name := range []string{"before", "after"} {
			fakehost.DeepEqual(t, os.WriteFile(p.File(name+".sh"), fmt.Appendf(nil, "test %s != %s", name, field), 0o600), nil)
		}
		script := exec.CommandContext(t.Context(), "sh", "-c", fmt.Sprintf(installScript, ""))
		script.Dir = p.Dir
		fakehost.DeepEqual(t, script.Run(), nil)
		step, err := os.ReadFile(p.File("result"))
		fakehost.DeepEqual(t, err, nil)
		fakehost.DeepEqual(t, strings.TrimSpace(string(step)), "the '"+field+"' command of /etc/theseus/host.yaml")
	}
}
