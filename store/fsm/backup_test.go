package fsm

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// inUse returns a cluster with every kind of record that a backup must handle.
func inUse(t *testing.T) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "old", Version: "1.0.0", Level: Level, CAKey: []byte("the key of the CA")},
		Admin: model.User{Name: "admin", Password: "a hash"}})
	c.must(OpTokenPut, TokenPut{Token: model.Token{Hash: "a hash of a token", User: "admin"}})
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "a member"}})
	for n := range 60 {
		c.must(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: fmt.Sprintf("p%d <&> ä", n), Params: map[string]any{"n": json.Number("1e400"), "text": "<b>\u2028"}}})
	}
	c.staged("u")
	c.must(OpUpgradeStart, UpgradeStart{ID: "u"})
	c.must(OpUpgradeStop, UpgradeRef{ID: "u"})
	c.must(OpUpgradeClear, UpgradeRef{ID: "u"})
	c.must(OpJobMake, JobMake{ID: "a job", Action: "work"})
	return c
}

func (c *commands) backup() []byte {
	c.t.Helper()
	var b bytes.Buffer
	err := c.View(func(v *View) error {
		_, err := v.WriteBackup(&b, model.BackupHeader{Format: export.BackupFormat, Version: "1.0.0", Cluster: "old", Index: v.Index()})
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return b.Bytes()
}

func (c *commands) recordsDigest() (digest string) {
	c.t.Helper()
	if err := c.View(func(v *View) (err error) { digest, err = v.RecordsDigest(); return err }); err != nil {
		c.t.Fatal(err)
	}
	return digest
}

func readAll(file []byte) (all []export.Record, found model.BackupContents, err error) {
	found, err = export.ReadBackup(bytes.NewReader(file), func(_ model.BackupHeader, r export.Record) error {
		all = append(all, r)
		return nil
	})
	return all, found, err
}

// fresh returns a new cluster of another version and build.
func fresh(t *testing.T) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "new", Version: "1.1.0", Level: Level, CAKey: []byte("another")},
		Admin: model.User{Name: "admin", Password: "another"}})
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "another"}})
	c.must(OpTokenPut, TokenPut{Token: model.Token{Hash: "another", User: "admin"}})
	return c
}

func (c *commands) put(id string, all []export.Record) {
	c.t.Helper()
	c.must(OpRestoreBegin, RestoreBegin{ID: id})
	have := 0
	for some := range slices.Chunk(all, 7) {
		c.must(OpRestorePut, RestorePut{ID: id, Have: have, Records: some})
		have += len(some)
	}
}

func TestRestore_RoundTrip(t *testing.T) {
	old := inUse(t)
	all, found, err := readAll(old.backup())
	if err != nil || found.Profiles != 60 || found.Users != 1 || found.Records != 63 || found.Digest != old.recordsDigest() {
		t.Fatalf("found %+v: %v", found, err)
	}
	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	restored, _, err := readAll(c.backup())
	if same := slices.EqualFunc(restored, all, func(a, b export.Record) bool {
		return a.Bucket == b.Bucket && bytes.Equal(a.Value, b.Value) && (a.Bucket == export.History || bytes.Equal(a.Key, b.Key))
	}); !same || err != nil {
		t.Errorf("restored %d of %d records, or different ones: %v", len(restored), len(all), err)
	}
	err = c.View(func(v *View) error {
		cluster, err := v.Cluster()
		if err != nil || cluster.ID != "newer" || cluster.Version != "1.1.0" || string(cluster.CAKey) != "another" {
			t.Errorf("the cluster is %+v: %v", cluster, err)
		}
		if _, err := v.Token("another"); !errors.Is(err, ErrNotFound) {
			t.Errorf("a login is still valid: %v", err)
		}
		if _, err := v.Member("another"); err != nil {
			t.Errorf("a member is gone: %v", err)
		}
		if id, _, err := v.Restoring(); id != "" || err != nil {
			t.Errorf("restore %q is still in progress: %v", id, err)
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// The backed-up cluster may have had a longer log. A new upgrade must still sort as the newest. If the
// history were sorted by index alone, that upgrade would be evicted first.
func TestRestore_NewUpgradeSortsAsNewestInHistory(t *testing.T) {
	old := inUse(t)
	for n := range historyKept {
		id := fmt.Sprint("old-", n)
		old.ended(id, model.PhaseFailed)
		old.must(OpUpgradeClear, UpgradeRef{ID: id})
	}
	all, found, err := readAll(old.backup())
	if err != nil {
		t.Fatal(err)
	}
	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	before := old.history()
	c.wantHistory(before...)
	newest := func() (id string) {
		t.Helper()
		if err := c.View(func(v *View) error {
			all, _, err := Past{v}.Since("")
			for _, u := range all {
				id = u.ID
			}
			return err
		}); err != nil {
			t.Fatal(err)
		}
		return id
	}
	if id := newest(); id != "" {
		t.Errorf("restored upgrade %s was treated as this cluster's own", id)
	}
	c.ended("new", model.PhaseFailed)
	c.must(OpUpgradeClear, UpgradeRef{ID: "new"})
	c.wantHistory(append([]string{"new"}, before[:historyKept-1]...)...)
	if id := newest(); id != "new" {
		t.Errorf("newest history entry is %q", id)
	}
}

func TestRestore_LongestName(t *testing.T) {
	old, name := inUse(t), strings.Repeat("x", keyLimit)
	old.must(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: name}})
	all, found, err := readAll(old.backup())
	if err != nil {
		t.Fatal(err)
	}
	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	if err := c.View(func(v *View) error { _, err := v.Profile(name); return err }); err != nil {
		t.Error(err)
	}
}

func TestBackup_OmitsSecretsAndActiveWork(t *testing.T) {
	file := string(inUse(t).backup())
	for _, secret := range []string{"dGhlIGtleSBvZiB0aGUgQ0E", "the key of the CA", "a hash of a token", "a member", "a job"} {
		if strings.Contains(file, secret) {
			t.Errorf("the backup contains %q", secret)
		}
	}
	if !strings.Contains(file, "a hash") {
		t.Error("the backup lacks the user's password hash")
	}
}

// Every bucket must be either backed up or listed here.
func TestBackup_EveryBucketClassified(t *testing.T) {
	left := [][]byte{bucketMeta, bucketRecords, bucketMembers, bucketTokens, bucketJobs, bucketActs, bucketRestore, bucketAnswers, bucketOrder, bucketRuns,
		bucketEnrolled, bucketRemoved, bucketInvites, bucketAudit, bucketChains, bucketReceipts, bucketParams} // params come with their profiles
	for _, bucket := range Buckets() {
		out := slices.ContainsFunc(left, func(name []byte) bool { return bytes.Equal(name, bucket) })
		if out == backedUp(bucket) {
			t.Errorf("%s: left out %v, carried %v", bucket, out, backedUp(bucket))
		}
	}
	if !slices.IsSorted(export.RecordKinds()) {
		t.Error("a backup would be out of order")
	}
}

func TestBackup_NewerFormatRefused(t *testing.T) {
	_, _, err := readAll([]byte(`{"format":2,"what":"is new"}` + "\n"))
	if err == nil || !strings.Contains(err.Error(), "format 2 is not known to this version") {
		t.Errorf("%v", err)
	}
}

func TestRestore_RefusedUnlessClusterIsNew(t *testing.T) {
	for name, use := range map[string]func(*commands){
		"a profile":  func(c *commands) { c.must(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: "p"}}) },
		"an upgrade": func(c *commands) { c.staged("u") },
	} {
		c := fresh(t)
		use(c)
		if err := c.do(OpRestoreBegin, RestoreBegin{ID: "r"}); !errors.Is(err, ErrConflict) {
			t.Errorf("restore began although %s exists: %v", name, err)
		}
	}
	for name, use := range map[string]func(*commands){
		"a profile":  func(c *commands) { c.must(OpProfileCreate, ProfileCreate{Profile: model.Profile{Name: "p"}}) },
		"an upgrade": func(c *commands) { c.staged("u") },
	} {
		c := fresh(t)
		all, found, _ := readAll(inUse(t).backup())
		c.put("r", all)
		use(c)
		before := c.recordsDigest()
		if err := c.do(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "x"}); !errors.Is(err, ErrConflict) {
			t.Errorf("commit after %s was created: %v", name, err)
		}
		if before != c.recordsDigest() {
			t.Errorf("records changed after %s was created", name)
		}
	}
}

func TestRestore_IncompleteRestoreChangesNothing(t *testing.T) {
	all, found, _ := readAll(inUse(t).backup())
	c := fresh(t)
	before := c.recordsDigest()
	c.put("r", all[:40])
	refused := func(what string, op Op, body any) {
		t.Helper()
		if err := c.do(op, body); !errors.Is(err, ErrConflict) {
			t.Errorf("%s: %v, want a conflict", what, err)
		}
	}
	commit := RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "x"}
	refused("committed half", OpRestoreCommit, commit)
	refused("put twice", OpRestorePut, RestorePut{ID: "r", Have: 33, Records: all[33:40]})
	refused("put by another", OpRestorePut, RestorePut{ID: "other", Have: 40, Records: all[40:41]})
	if c.recordsDigest() != before {
		t.Error("records changed before the commit")
	}
	c.put("s", all) // drops the partial restore
	refused("put by the one before", OpRestorePut, RestorePut{ID: "r", Have: 62, Records: all[:1]})
	commit.ID, commit.Digest = "s", before
	refused("committed with another digest", OpRestoreCommit, commit)
	c.must(OpRestoreDrop, RestoreRef{ID: "s"})
	refused("committed after it was dropped", OpRestoreCommit, RestoreCommit{ID: "s", Records: found.Records, Digest: found.Digest, Cluster: "x"})
	if c.recordsDigest() != before {
		t.Error("records changed")
	}
}

func TestRestore_OnlyBackupKinds(t *testing.T) {
	c := fresh(t)
	c.must(OpRestoreBegin, RestoreBegin{ID: "r"})
	for _, r := range []export.Record{
		{Bucket: "records", Key: []byte("cluster"), Value: []byte(`{}`)}, {Bucket: "tokens", Key: []byte("t"), Value: []byte(`{}`)},
		{Bucket: "meta", Key: []byte("m"), Value: []byte(`{}`)}, {Bucket: "profiles", Value: []byte(`{}`)},
		{Bucket: "profiles", Key: bytes.Repeat([]byte("x"), keyLimit+1), Value: []byte(`{}`)},
	} {
		if err := c.do(OpRestorePut, RestorePut{ID: "r", Records: []export.Record{r}}); !errors.Is(err, ErrInvalid) {
			t.Errorf("%s/%.10s: %v, want it refused", r.Bucket, r.Key, err)
		}
	}
}

func TestBackups_KeepsNewest(t *testing.T) {
	c := newCommands(t)
	for n := range backupsKept + 5 {
		c.must(OpBackupMade, BackupMade{Backup: model.Backup{Name: fmt.Sprint(n)}})
	}
	var all []model.Backup
	if err := c.View(func(v *View) (err error) { all, err = v.Backups(); return err }); err != nil {
		t.Fatal(err)
	}
	if len(all) != backupsKept || all[0].Name != "24" || all[backupsKept-1].Name != "5" {
		t.Errorf("%d backups recorded: %+v", len(all), all)
	}
}

func TestRestore_Withheld(t *testing.T) {
	old := fresh(t)
	old.must(OpWithhold, model.Withheld{PackageVersion: model.PackageVersion{Package: "kv", Version: "2"}, Reason: "bad"})
	old.must(OpRetentionSet, model.Retention{Days: 800}) // a record of evidence, which must sort later
	file := old.backup()
	all, found, err := readAll(file)
	if err != nil || !bytes.Contains(file, []byte(`"bucket":"host-blocklist"`)) {
		t.Fatalf("the backup lacks the withheld version (%v): %s", err, file)
	}
	c := fresh(t)
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	if list, err := Read(c, (*View).Withheld); err != nil || len(list) != 1 || list[0].String() != "kv=2" || list[0].Reason != "bad" {
		t.Errorf("restored %+v: %v", list, err)
	}
}
