//go:build thorough

package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

// ownPodman continues in a new network namespace, with all of podman's state in one directory.
const ownPodman = `
ip link set lo up
mount -t cgroup2 cgroup2 /sys/fs/cgroup
exec bash -euvo pipefail "$0"`

func TestContainerGuide_CommandsWork(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	check(t, os.Symlink(filepath.Join(builder.Root(), "docs"), filepath.Join(dir, "docs")))
	check(t, lab.CopyFile(filepath.Join(builder.Root(), "deploy/container/Dockerfile"), filepath.Join(dir, "Dockerfile")))
	check(t, lab.CopyFile(key(t, "release")+".pub", filepath.Join(dir, "release.key.pub")))
	for _, v := range []string{"1.9.0", "1.10.0"} {
		check(t, os.Symlink(fullArchive(t, lab.Build{Version: v}), filepath.Join(dir, "theseus-"+v+".zip")))
	}
	env := append(podman(t, filepath.Join(dir, "podman")), "PATH="+binaries(t, v100)+":"+os.Getenv("PATH"), "HOME="+dir)
	paste(t, dir, env, "docs/"+inContainers, "trap 'podman rm --all --force' EXIT",
		"unshare", "--mount", "--net", "--propagation", "private", "sh", "-ec", ownPodman)
}

// podman returns an environment in which podman runs without cgroups and keeps its state below dir.
func podman(t *testing.T, dir string) (env []string) {
	t.Helper()
	check(t, os.Mkdir(dir, 0o755))
	limits := ""
	for name, resource := range map[string]int{"nofile": syscall.RLIMIT_NOFILE, "nproc": 6} {
		var l syscall.Rlimit
		check(t, syscall.Getrlimit(resource, &l))
		limits += fmt.Sprintf("%q,", fmt.Sprintf("%s=%d:%d", name, min(l.Max, 10000), min(l.Max, 10000)))
	}
	for name, text := range map[string]string{
		"containers.conf": "[containers]\ncgroups = \"disabled\"\ndefault_ulimits = [" + limits + "]\n[engine]\ncgroup_manager = \"cgroupfs\"\nruntime = \"crun\"\nevents_logger = \"none\"\n",
		"storage.conf":    fmt.Sprintf("[storage]\ndriver = \"vfs\"\ngraphroot = %q\nrunroot = %q\n", dir+"/graph", dir+"/run"),
	} {
		check(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644))
	}
	return []string{"CONTAINERS_CONF=" + dir + "/containers.conf", "CONTAINERS_STORAGE_CONF=" + dir + "/storage.conf", "BUILDAH_ISOLATION=chroot"}
}
