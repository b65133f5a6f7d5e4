package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
)

// A saved cluster holds the directories of three members of a release, each with its data and its configuration, and
// these files.
const (
	savedCluster   = "cluster.tar.zst"
	savedKey       = "release.key" // the members trust it
	savedPackage   = "package.zip" // that of the open upgrade
	savedFactsFile = "facts.json"
)

// unappliedProfile is in the logs of a saved cluster, and not yet in its records.
const unappliedProfile = "kept-unapplied"

// savedFacts is what the release answered last.
type savedFacts struct {
	Records map[string]string
	Lists   map[string][]string
	Status  lab.Status
}

// savedAddress returns an address for the saved cluster of a release. The addresses are in its log, so they are fixed.
func savedAddress(r released.Release, host string) string {
	return fmt.Sprintf("127.72.%d.%s", r.Level, host)
}

// reserveAddresses waits until no other test, of this or another process, runs the saved cluster of a release.
func reserveAddresses(t *testing.T, r released.Release) {
	check(t, lab.Until(testContext(t), "the addresses of the saved cluster", func() (bool, error) {
		l, err := net.Listen("tcp", savedAddress(r, "9")+":18093")
		if err == nil {
			t.Cleanup(func() { l.Close() })
		}
		return err == nil, err
	}))
}

// useSavedSettings gives m its fixed addresses, and leaves its other settings to its configuration file.
func useSavedSettings(m *lab.Member, r released.Release) (host string) {
	host = savedAddress(r, strings.TrimPrefix(m.Name, "n"))
	m.API, m.Raft = host+":18092", host+":18093"
	m.Editable, m.Args = true, []string{"--config", "config.yaml"}
	return host
}

// saved is the saved cluster of a release, with another build installed.
type saved struct {
	*lab.Cluster
	dir   string
	facts savedFacts
}

// unpackSaved installs b on the members of a saved cluster, and starts none.
func unpackSaved(t *testing.T, r released.Release, b lab.Build) saved {
	s := saved{dir: t.TempDir()}
	plan := lab.Plan{Dir: s.dir, Bin: binaries(t, b), Prepare: func(m *lab.Member) error {
		useSavedSettings(m, r)
		return nil
	}}
	reserveAddresses(t, r)
	unpackTree(t, fixture(r, savedCluster), s.dir)
	check(t, json.Unmarshal(must[[]byte](t)(os.ReadFile(filepath.Join(s.dir, savedFactsFile))), &s.facts))
	s.Cluster = must[*lab.Cluster](t)(lab.Install(plan))
	t.Cleanup(func() { end(t, s.Cluster, s.dir) })
	return s
}

func unpackTree(t *testing.T, file, dir string) {
	packed, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: CONTRIBUTING.md says how to write the fixtures of a release", err)
	}
	z := must[*zstd.Decoder](t)(zstd.NewReader(bytes.NewReader(packed)))
	defer z.Close()
	for files := tar.NewReader(z); ; {
		header, err := files.Next()
		if errors.Is(err, io.EOF) {
			return
		}
		check(t, err)
		path, mode := filepath.Join(dir, header.Name), header.FileInfo().Mode()
		if mode.IsDir() {
			check(t, os.MkdirAll(path, mode.Perm()))
		} else {
			check(t, os.WriteFile(path, must[[]byte](t)(io.ReadAll(files)), mode))
		}
	}
}

// logIn waits for the members, and logs in with the release's CA and password.
func (s saved) logIn(t *testing.T) {
	ctx := testContext(t)
	for _, m := range s.Members {
		check(t, m.AwaitReady(ctx))
	}
	check(t, s.Enter(ctx, s.Members[0]))
}

// wantWhole checks that every member has what the release had.
func (s saved) wantWhole(t *testing.T) {
	for _, m := range s.Members {
		stored{records: s.facts.Records, lists: s.facts.Lists}.keptBy(t, "in this build", s.Cluster, m)
	}
}

// This build opens the data directories, the configuration, the keys and a package of each release.
func TestRelease_SavedCluster(t *testing.T) {
	t.Parallel()
	for _, r := range released.All {
		t.Run(r.Name(), func(t *testing.T) {
			if *updateFixtures {
				t.Run("save", func(t *testing.T) { saveCluster(t, r) })
			}
			checkSavedCluster(t, r)
		})
	}
}

func checkSavedCluster(t *testing.T, r released.Release) {
	ctx := testContext(t)
	s := unpackSaved(t, r, lab.Build{Version: strings.TrimSuffix(r.Version, "0") + "3"})
	for _, m := range s.Members {
		if bytes.Contains(must[[]byte](t)(os.ReadFile(recordPaths(t, m)[0])), []byte(unappliedProfile)) {
			t.Fatalf("%s has applied its whole log", m.Name)
		}
		check(t, m.Start())
	}
	s.logIn(t)
	s.wantWhole(t)
	was, now := s.facts.Status, must[lab.Status](t)(s.UpToDate(ctx, s.Members[0]))
	if now.Status != was.Status || now.To != was.To || now.Completed {
		t.Errorf("the upgrade was %+v, and is %+v", was, now)
	}
	wantWords(t, strings.Join(now.Transcript, "\n"), was.Transcript...)
	wantWords(t, must[string](t)(lab.Output(ctx, s.dir, nil, cli(t), "package", "verify", savedPackage, "--trusted-key", savedKey+".pub")), was.To)
}
