package e2e

import (
	"archive/tar"
	"bytes"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/store/fsm"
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

// unpackSaved installs b on the members of a saved cluster, lets their certificates expire, and starts none.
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
	for _, m := range s.Members {
		expireCertificates(t, m)
	}
	return s
}

func unpackTree(t *testing.T, file, dir string) {
	packed, err := os.ReadFile(file)
	if err != nil {
		t.Fatalf("%v: docs/dev/releases.md says how to write the fixtures of a release", err)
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
	s := unpackSaved(t, r, afterReleases)
	for _, m := range s.Members {
		if bytes.Contains(must[[]byte](t)(os.ReadFile(recordPaths(t, m)[0])), []byte(unappliedProfile)) {
			t.Fatalf("%s has applied its whole log", m.Name)
		}
		check(t, m.Start())
	}
	s.logIn(t)
	s.wantWhole(t)
	was := s.facts.Status
	wantWords(t, must[string](t)(lab.Output(ctx, s.dir, nil, cli(t), "package", "verify", savedPackage, "--trusted-key", savedKey+".pub")), was.To)
	if r.Level < fsm.OldestLevel {
		s.wantConverted(t, r)
		return
	}
	now := must[lab.Status](t)(s.UpToDate(ctx, s.Members[0]))
	if now.Status != was.Status || now.To != was.To || now.Completed {
		t.Errorf("the upgrade was %+v, and is %+v", was, now)
	}
	wantWords(t, strings.Join(now.Transcript, "\n"), was.Transcript...)
}

// A new cluster takes the backup that each release has made of its saved cluster.
func TestRelease_Restore(t *testing.T) {
	t.Parallel()
	for _, r := range released.All {
		t.Run(r.Name(), func(t *testing.T) { checkRestore(t, r) })
	}
}

func checkRestore(t *testing.T, r released.Release) {
	ctx, s := testContext(t), unpackSaved(t, r, afterReleases)
	backup := must[[]string](t)(filepath.Glob(filepath.Join(s.Members[0].Data(), "backups", "manual-*")))[0]
	fresh := newCluster(t, func(p *lab.Plan) { p.Size, p.Bin = 2, binaries(t, afterReleases) })
	follower := followers(t, fresh)[0]
	_, err := fresh.CLI(ctx, follower, "backup", "restore", "--yes", backup)
	if r.Level == 3 {
		if err == nil || !strings.Contains(err.Error(), "send the backup to the leader") {
			t.Fatalf("a follower was given a profile that it cannot forward: %v", err)
		}
		_, err = fresh.CLI(ctx, leaderOf(t, fresh, follower), "backup", "restore", "--yes", backup)
	}
	check(t, err)
	fresh.Auth = "Basic " + base64.StdEncoding.EncodeToString([]byte("admin:"+must[string](t)(s.Members[0].Password())))
	var token struct{ Token string }
	check(t, lab.Until(ctx, "the follower to have the restored users", func() (bool, error) {
		err := fresh.Get(ctx, follower, "/api/v3/users/admin/token", &token)
		return err == nil, err
	}))
	fresh.Token, fresh.Auth = token.Token, "Bearer "+token.Token
	restored := storedIn(t, fresh, follower)
	stored{records: s.facts.Records}.sameRecords(t, "after the restore", restored)
	was, is := s.facts.Lists[historyList], restored.lists[historyList]
	if completed := was[len(was)-1]; !slices.Contains(is, completed) {
		t.Errorf("the history was %v, and is %v after the restore", was, is)
	}
}
