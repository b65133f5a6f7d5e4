package adopt

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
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

func needrestartUnitFile(s records.Service) string {
	return s.Root + "/etc/needrestart/conf.d/theseus-" + s.Name + ".unit.conf"
}

// exemptUnit keeps needrestart from restarting a registered unit, also if needrestart is installed only later. It does not
// use override_rc, where an arbitrary one of the matching entries wins.
func exemptUnit(s records.Service, unit string) error {
	file := needrestartUnitFile(s)
	if unit == "" {
		return durable.Remove(file)
	}
	if err := tree.MakeDirs(filepath.Dir(file)); err != nil {
		return err
	}
	return durable.WriteBytes(file, 0o644, fmt.Appendf(nil, `# Written by theseus service register: Theseus restarts %s.
push @{$nrconf{blacklist_rc}}, map { qr{^\Q$_\E\z} } (%s) if -e %s;
`, s.Name, perlString(unit), perlString(s.ManifestFile())))
}

func perlString(text string) string {
	return "'" + strings.NewReplacer(`\`, `\\`, `'`, `\'`).Replace(text) + "'"
}
