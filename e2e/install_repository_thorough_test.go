//go:build thorough

package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
)

const (
	day = 24 * 60 * 60
	// firstCommit is the time of the first release. Its key is made a day later, as a new maintainer's would be.
	firstCommit   = 1780000000
	repositoryURL = "file:/srv/theseus"
)

// gnupg is a directory of gpg.
type gnupg struct {
	t   *testing.T
	dir string
}

func newGnupg(t *testing.T) gnupg {
	t.Helper()
	g := gnupg{t, must[string](t)(os.MkdirTemp("", "gpg-"))} // the path of a socket must be short
	t.Cleanup(func() {
		_, err := lab.Output(context.Background(), "", g.env(), "gpgconf", "--kill", "all")
		check(t, err)
		check(t, os.RemoveAll(g.dir))
	})
	return g
}

func (g gnupg) env(more ...string) []string {
	return append(append(os.Environ(), "GNUPGHOME="+g.dir), more...)
}

// at runs gpg with its clock at that many days after firstCommit.
func (g gnupg) at(days int, args ...string) string {
	g.t.Helper()
	args = append([]string{"--batch", "--passphrase=", fmt.Sprintf("--faked-system-time=%d!", firstCommit+days*day)}, args...)
	return must[string](g.t)(lab.Output(testContext(g.t), "", g.env(), "gpg", args...))
}

func (g gnupg) newKey(days int, name, expiry string) (fingerprint string) {
	g.t.Helper()
	status := strings.Fields(g.at(days, "--status-fd=1", "--quick-generate-key", name, "ed25519", "sign", expiry))
	return status[len(status)-1] // of the line KEY_CREATED
}

// maintainer returns a gpg with the key that signs the repository of newRelease.
func maintainer(t *testing.T) (g gnupg, fingerprint string) {
	t.Helper()
	g = newGnupg(t)
	file := must[string](t)(builder.Once("apt-key", func(path string) error {
		g.at(1, "--output", path, "--export-secret-keys", g.newKey(1, "first", "50y"))
		return nil
	}))
	g.at(1, "--import", file)
	_, rest, _ := strings.Cut(g.at(1, "--list-keys", "--with-colons"), "\nfpr:::::::::")
	fingerprint, _, _ = strings.Cut(rest, ":")
	return g, fingerprint
}

// newRelease runs `make release` with all its parts in a new copy of the source.
func newRelease(t *testing.T, bin, umask string) error {
	t.Helper()
	g, fingerprint := maintainer(t)
	_, err := lab.Output(t.Context(), sourceCopy(t), g.env(), "sh", "-c", `umask "$0"; exec make release "$@"`, umask, "VERSION=1.9.0",
		"BIN="+bin, "KEY="+key(t, "release"), "APT_KEY="+fingerprint, "APT_URL="+repositoryURL, fmt.Sprint("SOURCE_DATE_EPOCH=", firstCommit))
	return err
}

// sharedRelease returns the BIN of one newRelease.
func sharedRelease(t *testing.T) (bin string) {
	t.Helper()
	return must[string](t)(builder.Once("whole-release", func(path string) error { return newRelease(t, path, "022") }))
}

func TestRelease_IdenticalInAnotherDirectory(t *testing.T) {
	t.Parallel()
	first, again := sharedRelease(t), t.TempDir()
	check(t, newRelease(t, again, "077"))
	for _, dir := range []string{"release", "apt-repository"} {
		if out, err := lab.Output(testContext(t), "", nil, "diff", "-rq", filepath.Join(first, dir), filepath.Join(again, dir)); err != nil {
			t.Errorf("%v\n%s", err, out)
		}
	}
}

func TestRelease_SBOMDescribesBinary(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(sharedRelease(t), "release")
	for _, arch := range []string{"amd64", "arm64"} {
		bin := unpackedRelease(t, arch)
		for _, program := range []string{"theseus", "theseusd"} {
			sum := strings.TrimPrefix(must[string](t)(lab.FileImage(filepath.Join(bin, program))), "sha256:")
			sbom := must[[]byte](t)(os.ReadFile(filepath.Join(dir, program+"-1.9.0-linux-"+arch+".cdx.json")))
			wantWords(t, string(sbom), sum, `"v1.9.0"`, `"`+arch+`"`, "pkg:golang/golang.org/x/crypto@", "pkg:golang/std@")
		}
	}
}

// unpackedRelease returns the directory of the unpacked tar.gz of an architecture.
func unpackedRelease(t *testing.T, arch string) string {
	t.Helper()
	dir, name := t.TempDir(), "theseus-1.9.0-linux-"+arch
	must[string](t)(lab.Output(t.Context(), dir, nil, "tar", "-xzf", filepath.Join(sharedRelease(t), "release", name+".tar.gz")))
	return filepath.Join(dir, name)
}

func TestRelease_Arm64Answers(t *testing.T) {
	t.Parallel()
	bin := unpackedRelease(t, "arm64")
	c := newCluster(t, func(p *lab.Plan) {
		p.Size = 1
		p.Bin = bin
		p.Prepare = func(m *lab.Member) error {
			m.Under = []string{"qemu-aarch64"}
			return nil
		}
	})
	env := c.Environment(c.Members[0])
	out := must[string](t)(lab.Output(testContext(t), "", env, "qemu-aarch64", filepath.Join(bin, "theseus"), "info", "get", "-o", "json"))
	wantWords(t, out, "1.9.0", "arm64")
}

func TestRelease_UnusableAptKey(t *testing.T) {
	t.Parallel()
	g := newGnupg(t)
	good, expired, url := "APT_KEY="+g.newKey(0, "good", "never"), "APT_KEY="+g.newKey(0, "expired", "2d"), "APT_URL="+repositoryURL
	for name, c := range map[string]struct{ key, url, want string }{
		"no key":      {"APT_KEY=", url, "APT_KEY is missing"},
		"no URL":      {good, "APT_URL=", "set it to the URL"},
		"a name":      {"APT_KEY=good", url, "must hold fingerprints"},
		"unknown key": {"APT_KEY=" + strings.Repeat("A", 40), url, "gpg cannot sign"},
		"expired key": {expired, url, "gpg cannot sign"},
	} {
		_, err := lab.Output(testContext(t), builder.Root(), g.env(), "make", "publish", "BIN="+t.TempDir(), c.key, c.url,
			fmt.Sprint("SOURCE_DATE_EPOCH=", firstCommit+day))
		if !strings.Contains(fmt.Sprint(err), c.want) {
			t.Errorf("%s: got %v, want %q", name, err, c.want)
		}
	}
}

// debianWithLists returns the root of a Debian whose apt has the archive's real lists, and prefers that archive.
func debianWithLists(t *testing.T, suite string) string {
	t.Helper()
	root := filepath.Join(t.TempDir(), "root")
	must[string](t)(lab.Output(t.Context(), "/", nil, "mmdebstrap", "--quiet", "--variant=minbase", "--include=systemd",
		"--skip=cleanup/apt/lists", "--dpkgopt=force-unsafe-io", `--customize-hook=rm -rf "$1"/lib/systemd/system/*.wants`, suite, root))
	check(t, os.WriteFile(filepath.Join(root, "etc/apt/apt.conf.d/release"), []byte(`APT::Default-Release "`+suite+`";`), 0o644))
	return root
}

// laterRepositories writes the repositories of two later releases to dir. For "both" the first key is renewed and a second
// one is added, each after the commit. "second" has only the second key.
func laterRepositories(t *testing.T, dir string) {
	t.Helper()
	g, first := maintainer(t)
	g.at(3, "--quick-set-expire", first, "60y")
	second := g.newKey(3, "second", "60y")
	for i, r := range []struct{ name, keys string }{{"both", first + " " + second}, {"second", second}} {
		env := g.env("APT_KEY="+r.keys, "APT_URL="+repositoryURL, "ARCHES="+runtime.GOARCH, fmt.Sprint("VERSION=1.9.", i+1),
			fmt.Sprint("SOURCE_DATE_EPOCH=", firstCommit+(2+2*i)*day))
		must[string](t)(lab.Output(t.Context(), builder.Root(), env, "make", "--eval", "later: ; $(apt-repository) write $(FROM) $(TO)",
			"later", "FROM="+t.TempDir(), "TO="+filepath.Join(dir, r.name)))
	}
}

func TestRelease_AptInstalls(t *testing.T) {
	t.Parallel()
	roots := []string{debianWithLists(t, "bookworm"), debianWithLists(t, "trixie")}
	dir, bin := directoryOf(t, nil), sharedRelease(t)
	check(t, os.Chmod(dir, 0o755))
	must[string](t)(lab.Output(t.Context(), dir, nil, "cp", "-R", bin+"/apt-repository", builder.Root()+"/e2e/machine/patch", "."))
	laterRepositories(t, dir)
	for i, root := range roots {
		t.Run(fmt.Sprint("Debian ", 12+i), func(t *testing.T) {
			m, err := lab.BootRoot(testContext(t), t.TempDir(), dir, root, true)
			t.Cleanup(func() { check(t, m.Halt(context.Background())) })
			check(t, err)
			o := operator{t, m, dir}
			checkAptInstall(t, o)
			checkKeyRenewal(t, o)
		})
	}
}

// serve returns a script that publishes a repository and reads its lists. The machine has no network, so it keeps Debian's.
func serve(repository string) string {
	return "ln -sfn $PWD/" + repository + ` /srv/theseus
		apt-get update --error-on=any --no-list-cleanup -o Dir::Etc::SourceList=/dev/null`
}

func checkAptInstall(t *testing.T, o operator) {
	wantWords(t, o.types("apt-cache policy theseus"), "Candidate: 3.")
	o.types("apt-get install -y ./apt-repository/theseus-archive-keyring.deb")
	wantWords(t, o.types("apt-cache policy theseus"), "Candidate: (none)")
	o.types(serve("apt-repository") + "; apt-get install -y theseus")
	wantWords(t, o.types("dpkg-query --show theseus"), "1:1.9.0-1")
	wantWords(t, o.types("cd /root; export HOME=/root; theseus setup --advertise 127.0.0.1 >/dev/null; theseus status -o table"), "1.9.0")
}

// A patch installs the renewed keyring. The script of `make patch-machine` runs that patch.
func checkKeyRenewal(t *testing.T, o operator) {
	o.types("rm /etc/apt/sources.list /etc/apt/apt.conf.d/release")
	wantWords(t, o.types("if { "+serve("second")+"; }; then exit 1; fi"), "InRelease")
	o.types(serve("both"))
	const patch = "HOME=/root ./patch apt-repository/pool"
	wantWords(t, o.types(patch), "every pending update:\ntheseus-archive-keyring [1.9.0-1] (1.9.1-1")
	wantWords(t, o.types("if "+patch+"; then exit 1; fi"), "no update is pending")
	o.types(serve("second") + "; apt-get upgrade -y")
	wantWords(t, o.types("dpkg-query --show theseus-archive-keyring"), "1.9.2-1")
}
