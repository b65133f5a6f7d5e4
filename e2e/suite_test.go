package e2e

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/localrun"
)

// testTimeout is the timeout of one test.
const testTimeout = 20 * time.Minute

// The two versions that most tests upgrade between. Compared with 1.0.0, 1.1.0 has one more command and one
// more record field. It also has crash points, because each further set of tags takes a minute to compile.
var (
	v100 = lab.Build{Version: "1.0.0"}
	v110 = lab.Build{Version: "1.1.0", Tags: "fault,era"}
)

// quick is the body of a run request with a probation of one second.
const quick = `{"probation":"1s"}`

// endless is the body of a run that stays in its first probation, for tests in which that
// probation must not end before an event, however slow the machine is.
const endless = `{"probation":"1h"}`

// single makes a cluster of one, for tests in which further members add nothing.
func single(p *lab.Plan) { p.Size = 1 }

// TestMain sets the shared builder, and the reaper that kills leftover processes.
var (
	builder *lab.Builder
	after   *localrun.Reaper
)

func TestMain(m *testing.M) {
	if bin := os.Getenv(harnessEnv); bin != "" {
		fmt.Fprintln(os.Stderr, playHarness(bin))
		os.Exit(1)
	}
	os.Exit(withBuilder(m.Run))
}

// withBuilder runs the tests, and kills leftover processes however the tests end.
func withBuilder(run func() int) (code int) {
	var err error
	if after, err = localrun.StartReaper("theseus-e2e-"); err == nil {
		builder, err = lab.NewBuilder(after.Dir)
	}
	if err == nil {
		code = run()
		err = after.End()
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		return 1
	}
	return code
}

// testContext returns a context with the test timeout.
func testContext(t *testing.T) context.Context {
	t.Helper()
	ctx, cancel := context.WithTimeoutCause(t.Context(), testTimeout, fmt.Errorf("the test took longer than %s", testTimeout))
	t.Cleanup(cancel)
	return ctx
}

// installTimeout bounds the first installation of a Debian root, which shares the machine with all other tests.
const installTimeout = time.Hour

// installContext is like testContext for such an installation.
func installContext(t *testing.T) context.Context {
	t.Helper()
	cause := fmt.Errorf("the installation of Debian took longer than %s", installTimeout)
	ctx, cancel := context.WithTimeoutCause(t.Context(), installTimeout, cause)
	t.Cleanup(cancel)
	return ctx
}

func must[T any](t *testing.T) func(v T, err error) T {
	return func(v T, err error) T {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
		return v
	}
}

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func binaries(t *testing.T, b lab.Build) (dir string) {
	t.Helper()
	return must[string](t)(builder.Binaries(t.Context(), b))
}

func cli(t *testing.T) string { return filepath.Join(binaries(t, v100), "theseus") }

func key(t *testing.T, name string) (path string) {
	t.Helper()
	return must[string](t)(builder.Key(t.Context(), cli(t), name))
}

// archive returns a package of b, signed by the key that newCluster's members trust. A package of the current
// source omits the CLI, which saves a third of the cost of staging.
func archive(t *testing.T, b lab.Build) (path string) {
	t.Helper()
	if b.Commit != "" {
		return fullArchive(t, b)
	}
	return must[string](t)(builder.Package(t.Context(), cli(t), b.Version, daemonOnly(t, b), key(t, "release")))
}

// daemonOnly returns a directory with the theseusd of b and no CLI.
func daemonOnly(t *testing.T, b lab.Build) (dir string) {
	t.Helper()
	bin := binaries(t, b)
	return must[string](t)(builder.Once("bin/"+filepath.Base(bin)+"-daemon", func(path string) error {
		if err := os.Mkdir(path, 0o755); err != nil {
			return err
		}
		return os.Link(filepath.Join(bin, "theseusd"), filepath.Join(path, "theseusd"))
	}))
}

// fullArchive returns a signed package with both programs of b. The package of an earlier commit is built by
// that commit's CLI, because its programs may have no version stamp.
func fullArchive(t *testing.T, b lab.Build) (path string) {
	t.Helper()
	with := cli(t)
	if b.Commit != "" {
		with = filepath.Join(binaries(t, b), "theseus")
	}
	return must[string](t)(builder.Package(t.Context(), with, b.Version, binaries(t, b), key(t, "release")))
}

// unsigned returns a package of b without a signature and without the CLI.
func unsigned(t *testing.T, b lab.Build) (path string) {
	t.Helper()
	return must[string](t)(builder.Package(t.Context(), cli(t), b.Version, daemonOnly(t, b), ""))
}

// newCluster starts three members of 1.0.0 that trust the release key, after change has edited the plan.
// Their logs are printed if the test fails.
func newCluster(t *testing.T, change func(*lab.Plan)) *lab.Cluster {
	t.Helper()
	p := lab.Plan{Bin: binaries(t, v100), TrustedKey: key(t, "release") + ".pub"}
	dir := must[string](t)(os.MkdirTemp("", "theseus-cluster-"))
	check(t, os.Chmod(dir, 0o755))
	p.Dir = dir
	if change != nil {
		change(&p)
	}
	p.Env = append(p.Env, "APT_CONFIG="+filepath.Join(builder.Root(), "e2e/testdata/apt.conf"))
	c, err := lab.Start(testContext(t), p)
	t.Cleanup(func() { end(t, c, dir) })
	check(t, err)
	return c
}

func end(t *testing.T, c *lab.Cluster, dir string) {
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Minute)
	defer cancel()
	if t.Failed() {
		for _, m := range c.Members {
			fmt.Fprintf(t.Output(), "the end of the log of %s:\n%s\n", m.Name, m.LogTail(40))
		}
	}
	if err := c.Close(ctx); err != nil {
		t.Errorf("stop the cluster: %v", err)
	}
	if err := os.RemoveAll(dir); err != nil {
		t.Error(err)
	}
}

// upgraded stages b through a follower, starts the upgrade and waits for it to end.
func upgraded(t *testing.T, c *lab.Cluster, b lab.Build, options string) lab.Status {
	t.Helper()
	return upgradedWith(t, c, archive(t, b), options)
}

// upgradedWith is like upgraded, but takes a package file.
func upgradedWith(t *testing.T, c *lab.Cluster, file, options string) lab.Status {
	t.Helper()
	ctx := testContext(t)
	m := followers(t, c)[0]
	check(t, c.Staged(ctx, m, file))
	check(t, c.Run(ctx, m, options))
	return followed(t, c)
}

// leaderOf returns the leader that m knows. It waits for an election, which a busy machine can cause at any time.
func leaderOf(t *testing.T, c *lab.Cluster, m *lab.Member) (leader *lab.Member) {
	t.Helper()
	ctx := testContext(t)
	check(t, lab.Until(ctx, "a leader", func() (_ bool, err error) {
		leader, err = c.Leader(ctx, m)
		return err == nil, err
	}))
	return leader
}

func followers(t *testing.T, c *lab.Cluster) []*lab.Member {
	t.Helper()
	return must[[]*lab.Member](t)(c.Followers(testContext(t)))
}

func followed(t *testing.T, c *lab.Cluster) lab.Status {
	t.Helper()
	s, err := c.Follow(testContext(t), func(line string) { fmt.Fprintln(t.Output(), line) })
	check(t, err)
	return s
}

// refused checks that a is a standard error response with this status, and that its messages contain all of
// words.
func refused(t *testing.T, a lab.Answer, status int, words ...string) {
	t.Helper()
	err := a.Problem()
	if a.Status != status {
		t.Errorf("answer %d: %v; want %d", a.Status, err, status)
	}
	if got := a.Header.Get("Content-Type"); !strings.HasPrefix(got, "application/json") {
		t.Errorf("content type %q", got)
	}
	for _, w := range words {
		if !strings.Contains(err.Error(), w) {
			t.Errorf("%v\nlacks %q", err, w)
		}
	}
}

func answered(t *testing.T, a lab.Answer, err error, status int) {
	t.Helper()
	check(t, err)
	if a.Status != status {
		t.Fatalf("want %d: %v", status, a.Unexpected())
	}
}

// clusterState returns the state that a refused request must not change: API responses, and every member's files.
func clusterState(t *testing.T, c *lab.Cluster) (all []string) {
	t.Helper()
	ctx := testContext(t)
	for _, m := range c.Members {
		if _, runs := m.Daemon(); runs {
			all = append(all, m.Name+" "+must[string](t)(c.State(ctx, m)))
			a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "GET", Path: lab.StatusPath}))
			all = append(all, fmt.Sprintf("%s %d %s", m.Name, a.Status, a.Body))
		}
		all = append(all, files(t, m)...)
	}
	return all
}

// files lists m's files, with the content of binaries. It omits the name of the records' generation, which
// changes when a lagging member gets a snapshot.
func files(t *testing.T, m *lab.Member) (all []string) {
	t.Helper()
	generation := regexp.MustCompile(`/state/g[^/]+/`)
	check(t, filepath.WalkDir(m.Dir, func(path string, e os.DirEntry, err error) error {
		if err != nil || e.IsDir() {
			return err
		}
		name := generation.ReplaceAllString(path, "/state/g/")
		if strings.HasPrefix(path, m.Bin()+"/") {
			image, err := lab.FileImage(path)
			if err != nil {
				return err
			}
			name += " " + image
		}
		all = append(all, name)
		return nil
	}))
	slices.Sort(all)
	return all
}

// archives returns the package files on m's disk.
func archives(t *testing.T, m *lab.Member) []string {
	t.Helper()
	return must[[]string](t)(filepath.Glob(filepath.Join(m.Data(), "state", "*", "archives", "*")))
}

func get(path string) lab.Request { return lab.Request{Method: http.MethodGet, Path: path} }
