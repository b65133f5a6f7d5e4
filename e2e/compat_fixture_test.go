package e2e

import (
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/e2e/released"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
	"github.com/theseusd/theseus/upgrader/self/binary"
)

var updateFixtures = flag.Bool("fixtures", false, "have the tests of releases compile them, and write their data to testdata")

func fixture(r released.Release, name string) string {
	return filepath.Join("testdata", "released", r.Name(), name)
}

// writeFixtures does nothing without -fixtures. It stops a cluster of a release whose upgrade
// is in the given phase, and keeps its records, the release's digest of them, and a backup.
func writeFixtures(t *testing.T, r released.Release, c *lab.Cluster, phase model.Phase, backup string) {
	t.Helper()
	if !*updateFixtures {
		return
	}
	m, db := c.Members[0], string(phase)+".db.gz"
	check(t, m.Stop(testContext(t)))
	check(t, os.MkdirAll(fixture(r, ""), 0o755))
	records := must[[]string](t)(filepath.Glob(filepath.Join(m.Data(), "state", "*", "records.db")))
	if len(records) != 1 {
		t.Fatalf("want one records.db, found %v", records)
	}
	for name, from := range map[string]string{db: records[0], "backup.gz": backup} {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		must[int](t)(w.Write(must[[]byte](t)(os.ReadFile(from))))
		check(t, w.Close())
		check(t, os.WriteFile(fixture(r, name), packed.Bytes(), 0o644))
	}
	args := append([]string{"self-check", "--records", unpacked(t, fixture(r, db)), "--"}, m.Flags()...)
	var report binary.SelfCheckReport
	check(t, json.Unmarshal([]byte(must[string](t)(lab.Output(testContext(t), "", nil, m.Binary(), args...))), &report))
	check(t, os.WriteFile(fixture(r, string(phase)+".digest"), []byte(report.Digest+"\n"), 0o644))
}

func unpacked(t *testing.T, packed string) (path string) {
	t.Helper()
	raw, err := os.ReadFile(packed)
	if err != nil {
		t.Fatalf("%v: docs/dev/releases.md says how to write the fixtures of a release", err)
	}
	path = filepath.Join(t.TempDir(), "unpacked")
	check(t, os.WriteFile(path, must[[]byte](t)(io.ReadAll(must[*gzip.Reader](t)(gzip.NewReader(bytes.NewReader(raw))))), 0o600))
	return path
}

// This test reads saved fixtures of each release, so it needs no git history.
func TestRelease_Fixtures(t *testing.T) {
	t.Parallel()
	for _, r := range released.All {
		t.Run(r.Name(), func(t *testing.T) {
			checkRecordsFixture(t, r, model.PhaseFinished)
			checkRecordsFixture(t, r, model.PhaseStaged)

			whole := false
			found, err := export.ReadBackup(bytes.NewReader(must[[]byte](t)(os.ReadFile(unpacked(t, fixture(r, "backup.gz"))))), func(_ model.BackupHeader, record export.Record) error {
				whole = whole || bytes.Contains(record.Value, []byte(largestParam(r)))
				return nil
			})
			check(t, err)
			check(t, fsm.Released(found.Header.Level))
			if found.Header.Level != r.Level || found.Profiles != 4 || !whole {
				t.Errorf("the backup has %+v; the large param is whole: %t", found, whole)
			}
		})
	}
}

func checkRecordsFixture(t *testing.T, r released.Release, phase model.Phase) {
	t.Helper()
	records := must[*replay.Copy](t)(replay.Open(unpacked(t, fixture(r, string(phase)+".db.gz"))))
	defer records.Close()
	check(t, records.Check())
	check(t, records.Try())
	if got, want := must[string](t)(records.Digest()), strings.TrimSpace(string(must[[]byte](t)(os.ReadFile(fixture(r, string(phase)+".digest"))))); got != want {
		t.Errorf("the records have the digest %s, and the release computed %s", got, want)
	}
	check(t, records.View(func(v *fsm.View) error {
		u, err := v.Upgrade()
		if err == nil && (u.Phase != phase || u.Completed) {
			t.Errorf("the upgrade is %s, completed: %t", u.Phase, u.Completed)
		}
		return err
	}))
}
