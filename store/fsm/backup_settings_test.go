package fsm

import (
	"bytes"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/export"
)

func labelledEstate(t *testing.T, level int) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "old", Level: level}, Admin: model.User{Name: "admin"}})
	c.joins("1", "n1")
	c.joins("2", "n2")
	c.must(OpHostsLabel, HostsLabel{Members: []string{"1", "2"}, Set: model.Labels{"env": "staging", "rack": "a"}})
	return c
}

func (c *commands) joins(id, name string) {
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: id, Name: name}})
}

func wantRead[R any](c *commands, read func(*View) (R, error), want R) {
	c.t.Helper()
	got, err := Read(c, read)
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		c.t.Errorf("%s (%v)", diff, err)
	}
}

func TestLabels_Rejoin(t *testing.T) {
	for level, want := range map[int]map[string]model.Labels{EstateLevel: nil, IdentityLevel: {"4": {"env": "staging", "rack": "a"}}} {
		c := labelledEstate(t, level)
		c.must(OpMemberRemove, MemberRemove{ID: "1"})
		c.must(OpMemberRemove, MemberRemove{ID: "2"})
		c.joins("3", "n3")
		c.joins("4", "n2")
		wantRead(c, (*View).Labels, want)
	}
}

func TestRestore_Settings(t *testing.T) {
	old := labelledEstate(t, Level)
	weekly := model.PatchSchedule{Name: "weekly", Window: "Sun 02:00-05:00"}
	old.must(OpPatchSchedule, PatchSchedule{Schedule: &weekly, By: "eve"})
	old.must(OpPatchAttempt, PatchAttempt{Schedule: "weekly", Attempt: model.PatchAttempt{Refusal: "no"}})
	ops := ReceiverPut{Receiver: model.Receiver{Name: "ops", URL: "https://secret.example"}}
	old.must(OpReceiverPut, ops)
	all, found, err := readAll(old.backup())
	if err != nil || bytes.Contains(old.backup(), []byte("secret.example")) {
		t.Fatalf("%s: %v", old.backup(), err)
	}
	c := fresh(t)
	c.joins("3", "n1")
	c.must(OpHostsLabel, HostsLabel{Members: []string{"3"}, Set: model.Labels{"rack": "b"}})
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	if s, err := Read(c, (*View).PatchSchedules); len(s) != 1 || s[0].PatchSchedule != weekly || s[0].By != "eve" || s[0].Last != nil {
		t.Errorf("the schedules are %+v: %v", s, err)
	}
	wantRead(c, (*View).RestoreGaps, []model.RestoreGap{{Kind: model.GapHost, Name: "n2"}, {Kind: model.GapReceiver, Name: "ops"}})
	c.joins("4", "n2")
	c.must(OpReceiverPut, ops)
	c.must(OpReceiverDelete, ReceiverDelete{Name: "ops"})
	wantRead(c, (*View).RestoreGaps, nil)
	wantRead(c, (*View).Labels, map[string]model.Labels{"3": {"env": "staging", "rack": "b"}, "4": {"env": "staging", "rack": "a"}})
}

func TestRestore_Holds(t *testing.T) {
	old := labelledEstate(t, Level)
	holidays := lease.Blackout{Blackout: model.Blackout{Name: "holidays", On: "env=staging"}, By: "eve"}
	old.must(OpBlackoutPut, BlackoutPut{Blackout: holidays})
	shop := AlertsPut{lease.AlertSource{AlertSource: model.AlertSource{Name: "shop"}}, model.AlertServer{URL: "https://secret.example"}}
	old.must(OpAlertsPut, shop)
	all, found, err := readAll(old.backup())
	if err != nil || bytes.Contains(old.backup(), []byte("secret.example")) {
		t.Fatalf("%s: %v", old.backup(), err)
	}
	c := fresh(t)
	c.joins("3", "n1")
	c.joins("4", "n2")
	c.put("r", all)
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	if r, err := Read(c, (*View).Holds); err != nil || r.Blackouts[0] != holidays || r.Sources[0].Unknown().Cause == "" {
		t.Errorf("got %+v: %v", r, err)
	}
	wantRead(c, (*View).RestoreGaps, []model.RestoreGap{{Kind: model.GapAlerts, Name: "shop"}})
	c.must(OpAlertsPut, shop)
	wantRead(c, (*View).RestoreGaps, nil)
}

func TestRestore_WithoutSettings(t *testing.T) {
	all, found, err := readAll(labelledEstate(t, EstateLevel).backup())
	if err != nil || len(all) != 1 || all[0].Bucket != export.Users {
		t.Fatalf("a backup of level 9 has %s: %v", all, err)
	}
	c := fresh(t)
	c.must(OpRestoreBegin, RestoreBegin{ID: "r", Backup: model.BackupHeader{Level: EstateLevel}})
	c.must(OpRestorePut, RestorePut{ID: "r", Records: all})
	c.must(OpRestoreCommit, RestoreCommit{ID: "r", Records: found.Records, Digest: found.Digest, Cluster: "newer"})
	wantRead(c, (*View).RestoreGaps, []model.RestoreGap{{Kind: model.GapUnknown}})
	c.must(OpRestoreDismiss, RestoreDismiss{})
	wantRead(c, (*View).RestoreGaps, nil)
}
