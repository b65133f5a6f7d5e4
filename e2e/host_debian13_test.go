package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// checkSources runs that function of the playbook's script alone. Debian 13 lacks the one package, which was installed by hand.
const checkSources = `set -euo pipefail
eval "$(sed -n '/^\(refuse\|has_successor\|check_sources\)() {$/,/^}$/p' "$1")"
private=$2 package=$3 its_section=$4 IGNORE=
offered() { echo base-files main; }
full_upgrade() { :; }
apt-mark() { echo "$package"; }
dpkg-query() { echo "installed $package $its_section"; }
echo "$package main" >"$private/old"
check_sources`

func TestDebian13_Obsolete(t *testing.T) {
	t.Parallel()
	script := filepath.Join(builder.Root(), "deploy/ansible/roles/debian_13/files/debian-13")
	for entry, refused := range map[string]bool{
		"deborphan admin":                   true,
		"request-tracker4 misc":             true,
		"nvidia-tesla-470-driver x11":       true,
		"python3-distutils python":          true,
		"openjdk-17-jre-headless java":      true,
		"libnss-gw-name admin":              true,
		"libapache2-mod-auth-cas httpd":     true,
		"libssl3 libs":                      false,
		"libfuse3-3 utils":                  false,
		"libprocps8 admin":                  false,
		"linux-image-6.1.0-50-amd64 kernel": false,
		"linux-compiler-gcc-12-x86 kernel":  false,
		"python3.11 python":                 false,
		"libpython3.11-stdlib python":       false,
		"perl-modules-5.36 perl":            false,
		"ruby3.1 ruby":                      false,
		"php8.2-fpm php":                    false,
	} {
		name, section, _ := strings.Cut(entry, " ")
		out, err := exec.CommandContext(t.Context(), "bash", "-c", checkSources, "bash", script, t.TempDir(), name, section).CombinedOutput()
		if err != nil || strings.HasPrefix(string(out), "refused (obsolete)") != refused {
			t.Errorf("%s: want refused=%v, got %q, %v", name, refused, out, err)
		}
	}
}
