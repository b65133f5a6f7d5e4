package host

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/durable"
)

func (s service) needrestartFile() string {
	return s.root + "/etc/needrestart/conf.d/theseus-" + s.name + ".conf"
}

// exemptFromNeedrestart keeps needrestart from restarting an interpreter at the next run of apt. needrestart
// treats a script as updated if it was moved after the process started.
func (s service) exemptFromNeedrestart(paths []string) error {
	if !exists(filepath.Dir(s.needrestartFile())) {
		return nil
	}
	quoted := []string{perlString(s.dir())}
	for _, path := range paths {
		quoted = append(quoted, perlString(s.root+path))
	}
	return durable.WriteBytes(s.needrestartFile(), 0o644, fmt.Appendf(nil, `# Written by theseus service adopt: Theseus restarts %s when these files change.
push @{$nrconf{blacklist_interp}}, map { qr{^\Q$_\E(/|\z)} } (%s) if -d %s;
`, s.name, strings.Join(quoted, ", "), quoted[0]))
}

func perlString(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}
