package installer

import (
	"cmp"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/theseusd/theseus/host/apt"
	"github.com/theseusd/theseus/host/dnf"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

// realHost has the machine's own apt and dnf, with empty databases and settings in a private mount namespace.
// Its packages hold no files.
type realHost struct {
	*fakehost.Host
	patch  pkgmgr.Patch
	config system.Config
	only   []string
}

// Places and limits of the packages below.
const (
	listsDir     = "/var/lib/apt/lists"
	cacheDir     = "/var/cache/dnf"
	docDir       = "/usr/share/doc/"
	fixesFile    = system.PatchDir + "/fixes.json"
	keptRepack   = "/repacked/"
	maxChangelog = 32 << 20
)

const inNamespace = "THESEUS_REAL_HOST"

// onRealHosts runs each case of a top-level test on a new realHost.
func onRealHosts[C any](t *testing.T, m pkgmgr.Manager, cases map[string]C, test func(*realHost, C)) {
	if os.Getenv(inNamespace) == "" {
		runInNamespace(t, m)
		return
	}
	if err := syscall.Mount("proc", "/proc", "proc", 0, ""); err != nil {
		t.Fatalf("mount /proc: %v", err)
	}
	syscall.Umask(0o022)
	for _, name := range slices.Sorted(maps.Keys(cases)) {
		t.Run(name, func(t *testing.T) {
			h := &realHost{Host: &fakehost.Host{T: t}, patch: pkgmgr.Patch{Dir: "/var/patch", Manager: m}}
			users := "/etc/passwd=" + h.Read("/etc/passwd")
			for _, dir := range []string{"/var", "/etc", "/boot", "/run"} {
				h.Check(syscall.Mount("tmpfs", dir, "tmpfs", 0, "mode=755"))
				defer syscall.Unmount(dir, syscall.MNT_DETACH)
			}
			h.Files(users, "/etc/group=root:x:0:\n", "/etc/os-release=ID=debian\nVERSION_ID=\"12\"\nVERSION_CODENAME=bookworm\n", "/var/tmp/")
			h.Check(os.Chmod("/var/tmp", 0o777))
			test(h, cases[name])
		})
	}
}

func runInNamespace(t *testing.T, m pkgmgr.Manager) {
	if os.Geteuid() != 0 {
		t.Skip("needs root")
	}
	for _, program := range map[pkgmgr.Manager][]string{apt.Manager{}: {"apt-get"}, dnf.Manager{}: {"dnf", "createrepo_c", "rpmbuild", "gpg"}}[m] {
		if _, err := exec.LookPath(program); err != nil {
			t.Skip("needs " + program)
		}
	}
	if testing.Short() {
		t.Skip("runs the real package manager")
	}
	t.Parallel()
	_, subtests, _ := strings.Cut(flag.Lookup("test.run").Value.String(), "/")
	cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^"+t.Name()+"$/"+subtests, fmt.Sprint("-test.v=", testing.Verbose()))
	cmd.Env = []string{inNamespace + "=1", "PATH=" + pkgmgr.SearchPath, "HOME=/var/tmp", "TMPDIR=/var/tmp", "LANGUAGE=de"}
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Unshareflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWNET, // Go makes the mounts private
		Cloneflags:   syscall.CLONE_NEWPID,                       // another test's processes would count as this host's daemons
	}
	cmd.Stdout = t.Output()
	cmd.Stderr = cmd.Stdout
	if err := cmd.Run(); err != nil {
		t.Fatal(err)
	}
}

// seeds returns n cases, named by their seeds.
func seeds(n uint64) map[string]*rand.Rand {
	all := map[string]*rand.Rand{}
	for seed := range n {
		all[fmt.Sprintf("%03d", seed)] = rand.New(rand.NewPCG(seed, 0))
	}
	return all
}

func (h *realHost) sh(script string) string {
	h.Helper()
	out, err := exec.CommandContext(h.Context(), "sh", "-ec", "unset LANGUAGE\n"+script).CombinedOutput()
	if err != nil {
		h.Fatalf("%s: %v\n%s", script, err, out)
	}
	return strings.TrimSpace(string(out))
}

func (h *realHost) appendTo(file, text string) { h.Files(file + "=" + h.Read(file) + text + "\n") }

// A way is a kind of patch.
type way string

const (
	everything way = "all"
	security   way = "security"
	fromDebs   way = "offline"
)

// freeze resolves and downloads a patch. An offline patch has the debs of all suites.
func (h *realHost) freeze(w way) (changes []model.PackageChange, leftOut []string, err error) {
	p := h.patch
	h.Files("-"+p.Dir, p.Repository()+"/")
	if w == fromDebs {
		h.sh("cp /var/repo/every/*.deb " + p.Repository())
		changes, leftOut, err = apt.ResolveOffline(h.Context(), p, h.config)
	} else {
		changes, leftOut, err = p.Manager.Resolve(h.Context(), p, h.config, pkgmgr.Selection{Security: w == security, Packages: h.only})
	}
	if err == nil && len(changes) > 0 {
		err = p.Manager.Download(h.Context(), p, changes)
	}
	return changes, leftOut, err
}

// install does the work of Advance without systemd, and returns its failure.
func (h *realHost) install(changes []model.PackageChange) string {
	if len(changes) == 0 {
		return ""
	}
	h.Check(writeScripts(h.Context(), h.patch, h.config, changes))
	h.sh("cd " + h.patch.Dir + "; LANGUAGE=de sh install.sh")
	progress, err := outcome(h.Context(), h.patch, strings.TrimSpace(h.Read(h.patch.File("result"))), changes)
	h.Check(err)
	return progress.Failure
}

func (h *realHost) installed() pkgmgr.Versions {
	found, err := h.patch.Manager.Versions(h.Context())
	h.Check(err)
	maps.DeleteFunc(found, func(name, _ string) bool { return strings.Contains(name, ":") })
	return found
}

// installExactly checks that the installation makes the frozen changes, and no others.
func (h *realHost) installExactly(changes []model.PackageChange) pkgmgr.Versions {
	want := h.installed()
	for _, one := range changes {
		want[one.Name] = one.To
	}
	maps.DeleteFunc(want, func(_, version string) bool { return version == pkgmgr.Replaced })
	h.Check(Recheck(h.Context(), h.patch, h.config, changes))
	h.Says(h.install(changes), "")
	fakehost.Equal(h.Host, h.installed(), want)
	return want
}

// story is a patch with a known result.
type story struct {
	builds    []build
	setUp     string // for sh
	config    system.Config
	way       way
	only      string
	withheld  string // an entry, as JSON
	pending   string // a part of Manager.Pending, if not ""
	meanwhile string // for sh, after the freeze
	want      string // the changes and the names that are left out, or a part of the error
	check     string // for sh, at the end
}

// build is a version of a package. A build without a source is installed.
type build struct{ name, version, source, fields string }

func (h *realHost) play(s story) {
	h.sh(s.setUp)
	h.config = s.config
	h.only = strings.Fields(s.only)
	h.Files(pkgmgr.WithheldFile + "=[" + s.withheld + "]")
	changes, leftOut, err := h.freeze(s.way)
	if s.pending != "" {
		updates, err := h.patch.Manager.Pending(h.Context(), h.config)
		h.Check(err)
		h.Says(fmt.Sprint(updates), s.pending)
	}
	if err == nil && s.meanwhile != "" {
		h.Check(Recheck(h.Context(), h.patch, h.config, changes))
		h.sh(s.meanwhile)
		h.config, err = system.ParseConfig([]byte(h.Read("/etc/host.yaml")))
		h.Check(err)
		if !h.patch.Begun() {
			err = Recheck(h.Context(), h.patch, h.config, changes)
		}
		leftOut = append(leftOut, h.patch.Blocked(changes)...)
	}
	if err != nil {
		h.Fails(err, s.want)
	} else {
		h.Says(cmp.Or(h.install(changes), fmt.Sprint(describe(changes), leftOut)), s.want)
	}
	h.sh(s.check)
}

// describe marks a security update with "!", and one that may be with "?".
func describe(changes []model.PackageChange) (words []string) {
	for _, one := range changes {
		word := one.Name + "=" + one.To
		if one.Security {
			word += "!"
		}
		if one.SecurityUnknown {
			word += "?"
		}
		words = append(words, word)
	}
	return words
}
