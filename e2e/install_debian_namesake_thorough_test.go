//go:build thorough

package e2e

import (
	"context"
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// offerNamesake makes Debian's unrelated package named theseus the only one available to apt.
const offerNamesake = `
cd repo; deb=$(echo *.deb)
{ dpkg-deb --field $deb; echo "Filename: ./$deb"; echo "Size: $(stat -c %s $deb)"; echo "SHA256: $(sha256sum < $deb | cut -d ' ' -f 1)"; } > Packages
printf '%s\n' 'Origin: Debian' 'Label: Debian' 'Codename: bookworm' "Date: $(date -Ru)" SHA256: " $(sha256sum < Packages | cut -d ' ' -f 1) $(stat -c %s Packages) Packages" > Release
rm -f /etc/apt/sources.list.d/*; echo "deb [trusted=yes] copy:$PWD ./" > /etc/apt/sources.list
apt-get update -o APT::Sandbox::User=root`

func TestDeb_DebianPackageOfSameName(t *testing.T) {
	t.Parallel()
	dir := directoryOf(t, []string{"1.4.0"})
	check(t, os.Chmod(dir, 0o755))
	must[string](t)(lab.Output(testContext(t), dir, os.Environ(), "sh", "-ec", "mkdir repo; cd repo; apt-get download theseus"))
	m, err := lab.BootRoot(testContext(t), t.TempDir(), dir, debian(t, "unattended-upgrades", "clustalo", "muscle", "libgsl27"), true)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	check(t, err)
	o := operator{t, m, dir}
	wantVersion := func(script, version string) {
		t.Helper()
		o.types("export DEBIAN_FRONTEND=noninteractive; " + script)
		if got := o.types("dpkg-query --show --showformat '${Version}' theseus"); !strings.HasPrefix(got, version) {
			t.Fatalf("after %s the version is %s, want %s", script, got, version)
		}
	}
	const (
		install = "apt-get install -y -o Dpkg::Options::=--force-confold ./theseus_1.4.0-1_amd64.deb"
		status  = "HOME=$PWD ./theseus status -o table"
	)

	o.types(offerNamesake)
	wantVersion(install, "1:1.4.0-1")
	o.types(`export HOME=$PWD; theseus setup --advertise 127.0.0.1 --trusted-key release.key.pub; systemctl enable --now theseus-service-helper.socket
		cp /usr/bin/theseus .; cp -a /etc/theseus/config.yaml settings`)
	ca := o.types("cat /var/lib/theseus/tls/ca.pem")
	for _, script := range []string{"apt upgrade -y", "apt full-upgrade -y", "apt install -y theseus", "unattended-upgrade"} {
		wantVersion(script, "1:1.4.0-1")
	}
	o.types("systemctl restart theseusd; systemctl is-enabled theseusd; systemctl is-active theseus-service-helper.socket; cmp settings /etc/theseus/config.yaml")
	o.types("until " + status + " > status && ! grep ^issue status; do sleep 0.1; done")
	if o.types("cat /var/lib/theseus/tls/ca.pem") != ca {
		t.Error("the member has lost its data")
	}
	o.types("apt-get remove -y theseus; if apt-get install -y theseus; then exit 1; fi")
}
