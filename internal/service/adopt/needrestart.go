package adopt

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/service/records"
)

func needrestartFile(s records.Service) string {
	return s.Root + "/etc/needrestart/conf.d/theseus-" + s.Name + ".conf"
}

// exemptFromNeedrestart keeps needrestart from restarting an interpreter at the next run of apt. needrestart
// treats a script as updated if it was moved after the process started.
func exemptFromNeedrestart(s records.Service, paths []string) error {
	if !disk.Exists(filepath.Dir(needrestartFile(s))) {
		return nil
	}
	quoted := []string{perlString(s.Dir())}
	for _, path := range paths {
		quoted = append(quoted, perlString(s.Root+path))
	}
	return durable.WriteBytes(needrestartFile(s), 0o644, fmt.Appendf(nil, `# Written by theseus service adopt: Theseus restarts %s when these files change.
push @{$nrconf{blacklist_interp}}, map { qr{^\Q$_\E(/|\z)} } (%s) if -d %s;
`, s.Name, strings.Join(quoted, ", "), quoted[0]))
}

func perlString(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}
