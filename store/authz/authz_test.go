//go:build !era

package authz

import (
	"encoding/json"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func today() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }

// in returns the timestamp d after today.
func in(d time.Duration) string { return model.Stamp(today().Add(d)) }

// recordsOf returns records in which the given member runs the job, receives the upload and holds the turn.
func recordsOf(t testing.TB, member string) *bolt.DB {
	t.Helper()
	db, err := bolt.Open(filepath.Join(t.TempDir(), "records.db"), 0o600, &bolt.Options{NoSync: true})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { db.Close() })
	err = db.Update(func(tx *bolt.Tx) error {
		var errs []error
		for _, name := range fsm.Buckets() {
			_, err := tx.CreateBucketIfNotExists(name)
			errs = append(errs, err)
		}
		for place, record := range map[string]any{
			"records/staging":   model.Staging{ID: "s", Receiver: member, Archive: archive()},
			"records/upgrade":   model.Upgrade{ID: "u", Turn: &model.Turn{Member: member}},
			"jobs/j":            model.Job{ID: "j", Runner: member},
			"members/n1":        model.Member{ID: "n1", Name: "n1"},
			"members/n2":        model.Member{ID: "n2", Name: "n2"},
			"enrolled/enrolled": model.Enrolment{ID: "enrolled", Key: "its own"},
		} {
			bucket, key, _ := strings.Cut(place, "/")
			raw, err := json.Marshal(record)
			errs = append(errs, err, tx.Bucket([]byte(bucket)).Put([]byte(key), raw))
		}
		return errors.Join(errs...)
	})
	if err != nil {
		t.Fatal(err)
	}
	return db
}

func archive() model.Archive {
	return model.Archive{Digest: strings.Repeat("00", 32), Size: fsm.ChunkSize + 2}
}

// admit submits a member's entry to a leader with the records in db.
func admit(t testing.TB, db *bolt.DB, by Proposer, data []byte) (entry []byte, err error) {
	t.Helper()
	viewed := db.View(func(tx *bolt.Tx) error {
		entry, err = NewTable().Admit(by, data, today(), fsm.NewView(tx))
		return nil
	})
	if viewed != nil {
		t.Fatal(viewed)
	}
	return entry, err
}

func dated(c fsm.Command) fsm.Command {
	c.At = in(0)
	return c
}

// bodies returns bodies for the commands that name a member, or whose sample is unsuitable.
func bodies(member string) map[fsm.Op]any {
	ref, vote, one := fsm.StageRef{ID: "s"}, fsm.StageVote{Member: member}, fsm.UpgradeMember{Member: member}
	token := model.Token{Expires: in(time.Hour)}
	return map[fsm.Op]any{
		fsm.OpOutageReport:    fsm.OutageReport{Member: member},
		fsm.OpAttemptReport:   fsm.AttemptReport{Member: member},
		fsm.OpBackupMade:      fsm.BackupMade{Backup: model.Backup{Member: member}},
		fsm.OpCanaryWrite:     fsm.CanaryWrite{Canary: model.Canary{Member: member}},
		fsm.OpHostWork:        fsm.HostWork{Member: member},
		fsm.OpHostProof:       fsm.HostProof{Member: member},
		fsm.OpHostState:       fsm.HostState{Member: member},
		fsm.OpHostRepaired:    fsm.UpgradeMember{Member: member},
		fsm.OpHostObserve:     fsm.HostObserve{Member: member},
		fsm.OpHostWait:        fsm.HostWait{Member: member},
		fsm.OpMaintenanceStep: fsm.MaintenanceStep{Member: member},
		fsm.OpInviteMake:      fsm.InviteMake{Token: model.JoinToken{Expires: in(time.Hour)}, Before: in(0)},
		fsm.OpJobEnd:          fsm.JobEnd{ID: "j"},
		fsm.OpJobProgress:     fsm.JobProgress{ID: "j"},
		fsm.OpJobWrite:        fsm.JobWrite{ID: "j", Op: fsm.OpProfileDelete, Body: json.RawMessage(`{}`)},
		fsm.OpMemberEnrol:     fsm.MemberEnrol{Enrolment: model.Enrolment{ID: member}},
		fsm.OpMemberReport:    fsm.MemberReport{Member: model.Member{ID: member, Name: member}},
		fsm.OpNoticeEnd:       fsm.NoticeEnd{SendAttempt: fsm.SendAttempt{Member: member}},
		fsm.OpProbe:           fsm.Probe{Member: member},
		fsm.OpStageAnnounce:   fsm.StageAnnounce{Staging: model.Staging{Receiver: member}},
		fsm.OpStageAnswer:     vote,
		fsm.OpStageAttest:     vote,
		fsm.OpStageDrop:       ref,
		fsm.OpStageRenew:      ref,
		fsm.OpStageSeal:       ref,
		fsm.OpTokenIssue:      fsm.TokenIssue{Token: token},
		fsm.OpTokenPut:        fsm.TokenPut{Token: token},
		fsm.OpTurnClaim:       fsm.TurnClaim{Member: member},
		fsm.OpTurnStep:        fsm.TurnStep{Member: member},
		fsm.OpUpgradeBack:     one,
		fsm.OpUpgradeRecall:   one,
		fsm.OpUpgradeEvent:    fsm.UpgradeEvent{Member: member},
		fsm.OpServiceBackup:   fsm.ServiceBackup{Member: member},
		fsm.OpUpgradeChecked:  fsm.UpgradeChecked{Member: member},
		fsm.OpUpgradeProbed:   fsm.UpgradeProbed{Member: member},
		fsm.OpUpgradeNote:     fsm.UpgradeRef{Note: member + ": its hook failed"},
		fsm.OpUpgradeVerified: one,
		fsm.OpUpgradeWait:     fsm.UpgradeWait{ID: "u"},
	}
}

// TestWhoMayProposeWhat compares the table with testdata/who.txt.
func TestWhoMayProposeWhat(t *testing.T) {
	raw, err := os.ReadFile("testdata/who.txt")
	if err != nil {
		t.Fatal(err)
	}
	expected := map[fsm.Op][]string{}
	for line := range strings.Lines(string(raw)) {
		if cells := strings.Fields(line); len(cells) == 6 && !strings.HasPrefix(line, "#") {
			expected[fsm.Op(cells[0])] = cells[1:]
		}
	}
	columns := expected["command"]
	member, leader, observer := Proposer{ID: "n2", Name: "n2"}, Proposer{ID: "n1", Name: "n1", Leads: true}, Proposer{ID: "n3", Name: "n3"}
	about := map[string]*bolt.DB{"n2": recordsOf(t, "n2"), "n3": recordsOf(t, "n3"), "n4": recordsOf(t, "n4")}
	samples := fsm.NewTable().Samples()
	for _, sample := range samples {
		if sample.Op == fsm.OpAct || sample.Op == fsm.OpAudit {
			continue // a wrapper is authorized by the command that it wraps
		}
		if len(expected[sample.Op]) != len(columns) {
			t.Errorf("%s is not in testdata/who.txt", sample.Op)
			continue
		}
		command := func(of string) fsm.Command {
			if body, special := bodies(of)[sample.Op]; special {
				return dated(fsm.New(sample.Op, body))
			}
			return dated(sample)
		}
		for i, c := range []struct {
			by      Proposer
			of      string
			command fsm.Command
		}{
			{member, "n2", command("n2")}, {member, "n4", command("n4")}, {leader, "n4", command("n4")}, {observer, "n3", command("n3")},
			{member, "n2", command("n2").GivenBy(model.Actor{By: "admin"}, fsm.Level)},
		} {
			got := "yes"
			_, err := admit(t, about[c.of], c.by, c.command.Encode())
			if refused := new(RefusedError); errors.As(err, &refused) && refused.Command == sample.Op {
				got = "no"
			} else if err != nil {
				t.Fatalf("%s: %v", sample.Op, err)
			}
			if columns[i] == "act" && c.command.Op != fsm.OpAudit {
				got = "-"
			}
			if want := expected[sample.Op][i]; got != want {
				t.Errorf("%s, %s: %s, and testdata/who.txt has %s (%v)", sample.Op, columns[i], got, want, err)
			}
		}
	}
	if known := slices.Sorted(maps.Keys(expected)); len(known) != len(samples)-1 { // the samples include the two audit wrappers, which the file omits, and the file has a header line
		t.Errorf("testdata/who.txt has %d commands, and there are %d", len(known)-1, len(samples)-2)
	}
}

func TestAdmit_TimeLimits(t *testing.T) {
	db, by := recordsOf(t, "n2"), Proposer{ID: "n2", Name: "n2"}
	token := func(expires string) any { return fsm.TokenIssue{Token: model.Token{User: "admin", Expires: expires}} }
	const day = 24 * time.Hour
	for _, c := range []struct {
		op      fsm.Op
		body    any
		allowed bool
	}{
		{fsm.OpTokenIssue, token(in(30 * day)), true},
		{fsm.OpTokenIssue, token(in(31 * day)), false},
		{fsm.OpTokenIssue, token("2099-01-01T00:00:00Z"), false},
		{fsm.OpTokenIssue, token("never"), false},
		{fsm.OpTokenPut, fsm.TokenPut{Token: model.Token{Join: true, Expires: in(31 * day)}}, false},
		{fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Expires: in(30 * day)}, Before: in(0)}, true},
		{fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Expires: in(31 * day)}, Before: in(0)}, false},
		{fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Expires: in(day)}, Before: in(day)}, false},
		{fsm.OpTokenPrune, fsm.TokenPrune{Before: in(0)}, true},
		{fsm.OpTokenPrune, fsm.TokenPrune{Before: in(day)}, false}, // a cutoff in the future would log everybody out
	} {
		_, err := admit(t, db, by, dated(fsm.New(c.op, c.body).GivenBy(model.Actor{By: "admin"}, fsm.Level)).Encode())
		if (err == nil) != c.allowed {
			t.Errorf("%s %+v: %v", c.op, c.body, err)
		}
	}
}

func TestAdmit_SizeLimit(t *testing.T) {
	db := recordsOf(t, "n2")
	note := dated(fsm.New(fsm.OpUpgradeNote, fsm.UpgradeRef{Note: "n2: " + strings.Repeat("x", small)})).Encode()
	if _, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, note); err == nil || !strings.Contains(err.Error(), "the limit is 65536") {
		t.Errorf("a member: %v", err)
	}
	if _, err := admit(t, db, Proposer{ID: "n1", Name: "n1", Leads: true}, note); err != nil {
		t.Errorf("the leader: %v", err)
	}
	for what, by := range map[string]string{"a long name": strings.Repeat("x", nameLimit+1), "nobody": ""} {
		act := dated(fsm.NewAudit(fsm.Level, model.Act{Actor: model.Actor{By: by}, What: "x"})).Encode()
		if _, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, act); err == nil || !strings.Contains(err.Error(), "audit: its user is missing, or its user and address are too long") {
			t.Errorf("an act of %s: %v", what, err)
		}
	}
}

// The leader writes every field of an audit line except the user.
func TestAdmit_RewritesForgedAct(t *testing.T) {
	db := recordsOf(t, "n2")
	actor := model.Actor{By: "eve", From: "192.0.2.1", Through: "n1"}
	create := fsm.New(fsm.OpUserCreate, fsm.UserCreate{User: model.User{Name: "mallory", Role: "admin"}})
	lie := fsm.New(fsm.OpAudit, fsm.Audit{Actor: actor, Class: model.AuditData, What: "looked at a profile", Op: create.Op, Body: create.Body,
		Confirmed: "user/mallory=none"})
	lie.At = "2027-06-01T00:00:00Z"
	entry, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, lie.Encode())
	if err != nil {
		t.Fatal(err)
	}
	var c fsm.Command
	var a fsm.Audit
	if err := errors.Join(json.Unmarshal(entry, &c), json.Unmarshal(c.Body, &a)); err != nil {
		t.Fatal(err)
	}
	actor.Through = "n2"
	if a.Actor != actor || a.Class != model.AuditAdmin || a.What != "created user mallory with the role admin" || a.Op != create.Op || string(a.Body) != string(create.Body) {
		t.Errorf("the act is %+v", a)
	}
	if a.Confirmed != "user/mallory=none" {
		t.Errorf("the act is bound to %q", a.Confirmed)
	}
	if c.ID != lie.ID || c.At != in(0) {
		t.Errorf("command has ID %s (want %s) and time %s", c.ID, lie.ID, c.At)
	}
}

func TestAdmit_EnrolWithOthersKey(t *testing.T) {
	db := recordsOf(t, "n2")
	for _, c := range []struct {
		what    string
		e       model.Enrolment
		allowed bool
	}{
		{"a newcomer", model.Enrolment{ID: "new", Key: "k", Token: "t"}, true},
		{"without a join token", model.Enrolment{ID: "new", Key: "k"}, false},
		{"retry by the same joiner", model.Enrolment{ID: "enrolled", Key: "its own", Token: "t"}, true},
		{"with another key", model.Enrolment{ID: "enrolled", Key: "k", Token: "t"}, false},
		{"another member", model.Enrolment{ID: "n1", Key: "k", Token: "t"}, false},
	} {
		enrol := dated(fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: c.e}).GivenBy(model.Actor{By: "a join token"}, fsm.Level))
		if _, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, enrol.Encode()); (err == nil) != c.allowed {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}

func TestAdmit_DuplicateMemberName(t *testing.T) {
	db := recordsOf(t, "n2")
	for name, allowed := range map[string]bool{"n2": true, "n1": false, "new": true} {
		report := dated(fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{ID: "n2", Name: name}}))
		if _, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, report.Encode()); (err == nil) != allowed {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func TestAdmit_OnlyChunksOfStagedPackage(t *testing.T) {
	db := recordsOf(t, "n2")
	for _, c := range []struct {
		what    string
		by      string
		chunk   fsm.Chunk
		allowed bool
	}{
		{"the first", "n2", fsm.Chunk{Payload: make([]byte, fsm.ChunkSize)}, true},
		{"the last", "n2", fsm.Chunk{Number: 1, Payload: make([]byte, 2)}, true},
		{"too short", "n2", fsm.Chunk{Payload: make([]byte, 2)}, false},
		{"past the end", "n2", fsm.Chunk{Number: 2, Payload: make([]byte, fsm.ChunkSize)}, false},
		{"far past the end", "n2", fsm.Chunk{Number: 1<<32 - 1, Payload: make([]byte, 1)}, false},
		{"of another archive", "n2", fsm.Chunk{Digest: [32]byte{1}, Payload: make([]byte, 2)}, false},
		{"of another member", "n1", fsm.Chunk{Number: 1, Payload: make([]byte, 2)}, false},
	} {
		if _, err := admit(t, db, Proposer{ID: c.by}, fsm.EncodeChunk(c.chunk)); (err == nil) != c.allowed {
			t.Errorf("%s: %v", c.what, err)
		}
	}
}
