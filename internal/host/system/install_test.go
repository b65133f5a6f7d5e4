package system

import (
	"fmt"
	"os"
	"os/exec"
	"strings"
	"testing"
)

func TestInstallScript_NamesFailedCommand(t *testing.T) {
	for _, field := range []string{"before", "after"} {
		p := Patch{Dir: t.TempDir()}
		for _, name := range []string{"before", "after"} {
			wantEqual(t, os.WriteFile(p.file(name+".sh"), fmt.Appendf(nil, "test %s != %s", name, field), 0o600), nil)
		}
		script := exec.CommandContext(t.Context(), "sh", "-c", fmt.Sprintf(installScript, ""))
		script.Dir = p.Dir
		wantEqual(t, script.Run(), nil)
		step, err := os.ReadFile(p.file("result"))
		wantEqual(t, err, nil)
		wantEqual(t, strings.TrimSpace(string(step)), "the '"+field+"' command of /etc/theseus/host.yaml")
	}
}
