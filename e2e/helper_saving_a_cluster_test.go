package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
)

// openStates are the states in which a saved cluster leaves its upgrade. The releases take turns.
var openStates = []struct {
	flags   string
	reached func(lab.Status) bool
}{
	{"--probation 1h", func(s lab.Status) bool { return s.InStep(string(model.StepProbation)) == 1 }},
	{"--probation 0s --hold", func(s lab.Status) bool { return s.Status == "finished" }},
	{"--probation 0s --hold-after 1", func(s lab.Status) bool { return s.Paused != nil }},
}

// saveCluster lets three members of a release complete one upgrade and begin another, and saves their files as a
// power cut would leave them.
func saveCluster(t *testing.T, r released.Release) {
	ctx, dir := testContext(t), t.TempDir()
	reserveAddresses(t, r)
	bin := binaries(t, buildOf(r, r.Version))
	oldCLI := filepath.Join(bin, "theseus")
	must[string](t)(lab.Output(ctx, dir, nil, oldCLI, "package", "keygen", "--key", savedKey))
	c, err := lab.Start(ctx, lab.Plan{Dir: dir, Bin: bin, Prepare: func(m *lab.Member) error {
		host := useSavedSettings(m, r)
		return configure(m, fmt.Sprintf("data-dir: data\nadvertise: %s\ntrusted-key: [../%s.pub]\nlog-format: json\n", host, savedKey))
	}})
	t.Cleanup(func() { end(t, c, dir) })
	check(t, err)
	m := c.Members[0]
	stage := func(patch string) {
		version := strings.TrimSuffix(r.Version, "0") + patch
		programs, file := t.TempDir(), filepath.Join(t.TempDir(), savedPackage)
		check(t, lab.StandIn(programs, binaries(t, buildOf(r, version)), version))
		must[string](t)(lab.Output(ctx, dir, nil, oldCLI, "package", "build", "--version", version, "--bin", lab.Platform()+"="+programs, "--key", savedKey, "-o", file))
		check(t, c.Staged(ctx, m, file))
		check(t, os.WriteFile(filepath.Join(dir, savedPackage), must[[]byte](t)(os.ReadFile(file)), 0o644))
	}

	populate(t, c, r)
	stage("1")
	runWith(t, c, false)
	must[lab.Answer](t)(c.Unstage(ctx, m))
	stage("2")
	open := openStates[r.Level%len(openStates)]
	must[string](t)(c.CLI(ctx, m, strings.Fields("system upgrade start "+open.flags)...))
	for _, m := range c.Members {
		until(t, c, m, "the upgrade to rest", open.reached)
	}

	earlier := recordFiles(t, c)
	check(t, c.CreateProfile(ctx, m, unappliedProfile))
	had := storedIn(t, c, m)
	for _, m := range c.Members {
		must[string](t)(c.State(ctx, m)) // every log has the entries
	}
	facts := savedFacts{Records: had.records, Lists: had.lists, Status: must[lab.Status](t)(c.UpToDate(ctx, m))}
	check(t, c.Stop(ctx))
	for _, m := range c.Members {
		for _, path := range recordPaths(t, m) { // a later checkpoint does not fit the earlier records
			check(t, os.Remove(path))
		}
	}
	for path, content := range earlier {
		check(t, os.WriteFile(path, content, 0o600))
	}
	check(t, os.WriteFile(filepath.Join(dir, savedFactsFile), must[[]byte](t)(json.Marshal(facts)), 0o644))
	for _, m := range c.Members {
		check(t, os.RemoveAll(m.Bin()))
		check(t, os.Remove(m.Log()))
	}
	check(t, os.MkdirAll(fixture(r, ""), 0o755))
	check(t, os.WriteFile(fixture(r, savedCluster), packTree(t, dir), 0o644))
}

// recordFiles returns each member's records by path, without its log and packages. It freezes a member while it reads.
func recordFiles(t *testing.T, c *lab.Cluster) map[string][]byte {
	files := map[string][]byte{}
	for _, m := range c.Members {
		check(t, m.Signal(syscall.SIGSTOP))
		daemon, _ := m.Daemon()
		check(t, lab.Until(testContext(t), m.Name+" to freeze", func() (bool, error) {
			state, err := daemon.Status("State")
			return strings.HasPrefix(state, "T"), err
		}))
		for _, path := range recordPaths(t, m) {
			files[path] = must[[]byte](t)(os.ReadFile(path))
		}
		check(t, m.Signal(syscall.SIGCONT))
	}
	return files
}

// recordPaths returns the path of m's records, and then that of their checkpoint, if they have one.
func recordPaths(t *testing.T, m *lab.Member) []string {
	return must[[]string](t)(filepath.Glob(filepath.Join(m.Data(), "state", "*", "records.db*")))
}

// packTree returns the directories and regular files below dir as a compressed tar file.
func packTree(t *testing.T, dir string) []byte {
	var packed bytes.Buffer
	z := must[*zstd.Encoder](t)(zstd.NewWriter(&packed, zstd.WithEncoderLevel(zstd.SpeedBestCompression), zstd.WithWindowSize(64<<20)))
	w := tar.NewWriter(z)
	check(t, fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		if err != nil || !slices.Contains([]fs.FileMode{0, fs.ModeDir}, e.Type()) {
			return err
		}
		header := must[*tar.Header](t)(tar.FileInfoHeader(must[fs.FileInfo](t)(e.Info()), ""))
		header.Name = name
		if err := w.WriteHeader(header); err != nil || e.IsDir() {
			return err
		}
		_, err = w.Write(must[[]byte](t)(os.ReadFile(filepath.Join(dir, name))))
		return err
	}))
	check(t, w.Close())
	check(t, z.Close())
	return packed.Bytes()
}
