package demo

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/localrun"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// envFile is the script that gives another shell the demo's address, login and packages. The README sources it.
const envFile = "theseus-demo.env"

// writeEnv writes envFile, and returns its path. The file goes into the current directory, where a
// reader of the README expects it, or into the demo's own directory if that fails. The reaper removes it.
func writeEnv(reaper *localrun.Reaper, c *cluster) (string, error) {
	program, err := os.Executable()
	if err != nil {
		return "", err
	}
	first := c.members[0]
	script := fmt.Appendf(nil, `# Written by theseus demo, which removes it when it ends.
export THESEUS_ENDPOINT=%s
export THESEUS_CA_CERT=%s
export THESEUS_KEY=%s
export PATH=%s:"$PATH"
DEMO=%s
`, shellword.Quote(first.endpoint()), shellword.Quote(first.data("tls/ca.pem")), shellword.Quote("admin:"+c.password),
		shellword.Quote(filepath.Dir(program)), shellword.Quote(reaper.Dir))

	// The reaper reads one path per line, and would remove the wrong one if the path had a line break.
	if here, err := filepath.Abs(envFile); err == nil && !strings.Contains(here, "\n") {
		if durable.WriteBytes(here, 0o600, script) == nil {
			return here, reaper.Include(here)
		}
	}
	path := filepath.Join(reaper.Dir, envFile)
	return path, durable.WriteBytes(path, 0o600, script)
}
