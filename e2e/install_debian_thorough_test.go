//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// debian returns the root of a new Debian with systemd. Its default boot units are disabled, because they
// need devices.
func debian(t *testing.T, more ...string) (dir string) {
	t.Helper()
	return must[string](t)(builder.Once(strings.Join(append([]string{"debian"}, more...), "-"), func(path string) error {
		_, err := lab.Output(testContext(t), "/", os.Environ(), "mmdebstrap", "--quiet", "--variant=minbase", "--include=systemd,python3,python3-apt,"+strings.Join(more, ","),
			"--customize-hook=rm -rf \"$1\"/lib/systemd/system/*.wants", "bookworm", path)
		return err
	}))
}

// shipped returns a directory with the deb and rpm of a version.
func shipped(t *testing.T, version string) (dir string) {
	t.Helper()
	bin := must[string](t)(builder.Once("shipped/"+version, func(path string) error {
		_, err := lab.Output(t.Context(), builder.Root(), nil, "make", "--no-print-directory", "deb", "rpm", "VERSION="+version, "BIN="+path)
		return err
	}))
	return filepath.Join(bin, "release")
}

// onDebian returns a shell on a new Debian machine that has the packages of these versions.
func onDebian(t *testing.T, versions ...string) operator {
	t.Helper()
	dir := directoryOf(t, versions)
	return operator{t, booted(t, dir, true), dir}
}

// booted boots a new Debian that shares dir with the host.
func booted(t *testing.T, dir string, alone bool) *lab.Machine {
	t.Helper()
	m, err := lab.BootRoot(testContext(t), t.TempDir(), dir, debian(t), alone)
	t.Cleanup(func() { check(t, m.Halt(context.Background())) })
	check(t, err)
	return m
}

// directoryOf returns a directory with the release files of these versions and their signing key.
func directoryOf(t *testing.T, versions []string) string {
	t.Helper()
	dir := must[string](t)(os.MkdirTemp("/opt", "theseus-e2e-"))
	check(t, after.Include(dir))
	t.Cleanup(func() { os.RemoveAll(dir) })
	check(t, lab.CopyFile(key(t, "release")+".pub", filepath.Join(dir, "release.key.pub")))
	for _, v := range versions {
		check(t, lab.CopyFile(filepath.Join(shipped(t, v), "theseus_"+v+"-1_amd64.deb"), filepath.Join(dir, "theseus_"+v+"-1_amd64.deb")))
		check(t, lab.CopyFile(fullArchive(t, lab.Build{Version: v}), filepath.Join(dir, "theseus-"+v+".zip")))
		check(t, os.Link(filepath.Join(dir, "theseus-"+v+".zip"), filepath.Join(dir, lab.PlatformPackage(v))))
	}
	return dir
}

// runs returns the SHA-256 of the member's running binary.
func (o operator) runs() string {
	o.t.Helper()
	sum := o.types(`until [ "$(systemctl is-active theseusd)" = active ]; do sleep 0.1; done
		sha256sum "/proc/$(systemctl show theseusd --property MainPID --value)/exe"`)
	return "sha256:" + strings.Fields(sum)[0]
}

func TestDeb_KeepsRunningBinary(t *testing.T) {
	t.Parallel()
	o := onDebian(t, "1.9.0", "1.10.0")
	var session, removal string
	for _, b := range blocksOf(t, filepath.Join(builder.Root(), "docs", installDeb)) {
		if b.step == "Remove" {
			removal += b.code
		} else if b.notRun == "" {
			session += b.code
		}
	}
	said := o.types(session)
	if !strings.Contains(said, "1.9.0 -> 1.10.0") {
		t.Error("the package of 1.10.0 has upgraded the member before its cluster did")
	}
	newest := must[string](t)(lab.FileImage(filepath.Join(binaries(t, lab.Build{Version: "1.10.0"}), "theseusd")))
	pid := o.types("systemctl show theseusd --property MainPID --value")
	for _, step := range []string{
		"apt-get install -y --allow-downgrades ./theseus_1.9.0-1_amd64.deb",
		"systemctl restart theseusd",
		"apt-get remove -y theseus; [ ! -e /usr/bin/theseus ]; apt-get install -y ./theseus_1.9.0-1_amd64.deb; systemctl start theseusd",
	} {
		o.types(step)
		if got := o.runs(); got != newest {
			t.Errorf("after %s the member runs %s, not %s", step, got, newest)
		}
		if strings.HasSuffix(step, ".deb") && pid != o.types("systemctl show theseusd --property MainPID --value") {
			t.Errorf("%s has restarted the member", step)
		}
	}
	if got := o.types("dpkg -V theseus || true"); got != "??5?????? c /etc/theseus/config.yaml" {
		t.Errorf("dpkg finds more changed than the settings: %s", got)
	}

	o.types(removal)

	if left := o.types(`find / -xdev -name '*theseus*' -not -path "$PWD*" -not -path '/proc/*' -not -path '/var/log/*' -not -path '/run/*'; grep -l theseusd /proc/[0-9]*/comm || true`); left != "" {
		t.Errorf("the purge has left %s", left)
	}
}

func TestPackages_FollowDistroPolicy(t *testing.T) {
	t.Parallel()
	dir := shipped(t, "1.9.0")
	out, err := lab.Output(testContext(t), dir, os.Environ(), "lintian", "--allow-root", "--fail-on", "error,warning", "theseus_1.9.0-1_amd64.deb")
	if err != nil {
		t.Errorf("%v\n%s", err, out)
	}
	root := filepath.Join(t.TempDir(), "root")
	rpm := func(args ...string) {
		_, err := lab.Output(testContext(t), dir, os.Environ(), "unshare", append([]string{"--mount", "sh", "-ec",
			`mount --bind /proc "$0/proc"; exec rpm --root "$0" --nodeps "$@"`, root}, args...)...)
		check(t, err)
	}
	_, err = lab.Output(testContext(t), "", os.Environ(), "cp", "--archive", debian(t), root)
	check(t, err)
	rpm("--install", "theseus-1.9.0-1.x86_64.rpm")
	copyOf(t, filepath.Join(root, "usr/lib/theseus/theseusd"), filepath.Join(dir, "..", "theseusd"))
	owner := must[os.FileInfo](t)(os.Stat(filepath.Join(root, "opt/theseus/bin"))).Sys().(*syscall.Stat_t).Uid
	if users := string(must[[]byte](t)(os.ReadFile(filepath.Join(root, "etc/passwd")))); !strings.Contains(users, fmt.Sprintf("theseus:x:%d:", owner)) {
		t.Errorf("/opt/theseus/bin is user %d's, of\n%s", owner, users)
	}
	rpm("--erase", "theseus")
	if left := must[[]string](t)(filepath.Glob(filepath.Join(root, "usr/*/theseus*"))); len(left) > 0 {
		t.Errorf("the removal has left %v", left)
	}
}
