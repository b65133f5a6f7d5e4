package setup

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// fapolicyd lets an ordinary user run only the programs of installed rpms. A member runs its own copy, which upgrades replace.

const (
	fapolicydRules = "/etc/fapolicyd"
	memberPrograms = "/opt/theseus/bin/"
)

// fapolicydWarning returns the rules that a running fapolicyd lacks, or "".
func fapolicydWarning(ctx context.Context, c *Config) string {
	if _, err := run(ctx, "systemctl", "is-active", "fapolicyd.service"); err != nil {
		return ""
	}
	return missingRules(fapolicydRules, c.dataDir)
}

// missingRules looks into the files of rules below dir. Releases before 1.1 have a single one.
func missingRules(dir, dataDir string) string {
	files, _ := filepath.Glob(dir + "/rules.d/*.rules") // the pattern is valid
	for _, file := range append(files, dir+"/fapolicyd.rules") {
		rules, _ := os.ReadFile(file) // a file that cannot be read allows nothing
		for line := range strings.Lines(string(rules)) {
			if strings.HasPrefix(strings.TrimSpace(line), "allow") && strings.Contains(line, "dir=/opt/theseus") {
				return ""
			}
		}
	}
	place := "into " + dir + "/rules.d/25-theseus.rules"
	if _, err := os.Stat(dir + "/fapolicyd.rules"); err == nil { // fagenrules refuses rules in both places
		place = "at the top of " + dir + "/fapolicyd.rules"
	}
	// Before release 1.3, only a restart loads rules.
	return fmt.Sprintf(`fapolicyd runs, and by default keeps the member from starting. Put these rules %s, and run `+
		"`systemctl restart fapolicyd`"+`:
  allow perm=any uid=theseus : dir=%s
  allow perm=any uid=theseus : dir=%s/
  allow perm=any all : dir=/usr/lib/theseus-services/`, place, memberPrograms, filepath.Clean(dataDir))
}
