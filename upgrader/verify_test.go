package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/peer"
	"github.com/theseusd/theseus/upgrader/report"
)

// verifiable returns an idle cluster whose members answer without a running loop.
func verifiable(t *testing.T, ids ...string) *fleet {
	t.Helper()
	c := newFleet(t, "", ids...)
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	for _, id := range ids {
		c.setStanding(id, control.Standing{Health: peer.Health{Image: "sha256:new", Applied: 1}, Version: "1.0.0"})
		c.runs(id, "1.0.0", "sha256:new")
	}
	return c
}

// setStanding sets a member's response to control.PathStanding.
func (c *fleet) setStanding(id string, s control.Standing) {
	c.override(id, control.PathStanding, func(context.Context, json.RawMessage) (any, error) { return s, nil })
}

// runs records a member's version and image.
func (c *fleet) runs(id, version, image string) {
	m := c.members[id].up.Self
	m.Version, m.Image = version, image
	c.done(fsm.OpMemberReport, fsm.MemberReport{Member: m})
}

func (c *fleet) verified(id string) model.VerifyReport {
	c.t.Helper()
	r, err := c.members[id].up.Verifier.Verify(c.t.Context())
	if err != nil {
		c.t.Fatal(err)
	}
	return r
}

func TestVerify_HealthyCluster(t *testing.T) {
	c := verifiable(t, "n1", "n2", "n3")
	r := c.verified("n2")
	if !r.OK || len(r.Findings) > 0 || len(r.Members) != 3 || r.Version != "1.0.0" || len(r.Notes) > 0 {
		t.Errorf("%+v", r)
	}
	for _, m := range r.Members {
		if !m.OK || !m.Wrote || !m.Read || m.Image != "sha256:new" || m.Applied == 0 {
			t.Errorf("%+v", m)
		}
	}
}

// A staged build that failed before is reported by the check operation, but not by verify.
func TestVerify_IgnoresStagedBuild(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	for _, id := range c.ids() {
		c.setStanding(id, control.Standing{Health: peer.Health{Image: "sha256:old", Applied: 1}, Version: "1.0.0"})
		c.runs(id, "1.0.0", "sha256:old")
	}
	c.failBuild("n1", "it died")
	if issues, err := c.members["n1"].up.Status.Issues(); err != nil || len(issues) != 1 {
		t.Errorf("the issues are %q, %v", issues, err)
	}
	if r := c.verified("n1"); !r.OK {
		t.Errorf("%+v", r.Findings)
	}
}

// failBuild makes the staged build fail on a member, and stages it again.
func (c *fleet) failBuild(id, why string) {
	c.t.Helper()
	staged := *c.look(id).Default()
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: staged.Members})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: id, Attempt: 1})
	c.done(fsm.OpTurnClaim, fsm.TurnClaim{ID: stagedID, Member: id, Attempt: 1, Boot: "b"})
	c.done(fsm.OpTurnStep, fsm.TurnStep{ID: stagedID, Member: id, Attempt: 1, From: model.StepClaimed, To: model.StepReverted, Reason: why, Failed: true})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseRolling, To: model.PhaseFailed})
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	staged.ID = "again"
	c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: staged.ID, Archive: staged.Archive}})
	c.done(fsm.OpStageCommit, fsm.StageCommit{ID: staged.ID, Upgrade: staged})
}

// The wait for a trial run names the member that is down.
func TestWait_MemberDownInTrialRun(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	members := c.look("n1").Default().Members
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: members, Options: control.DefaultOptions()})
	c.done(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: stagedID, Run: 1, Member: "n1"})
	u, now := c.members["n1"].up, time.Now()
	u.driver.Now = func() time.Time { return now }
	waits := func() string {
		t.Helper()
		for range 5 {
			now = now.Add(5 * time.Second)
			if _, err := u.driver.Drive(t.Context(), c.look("n1")); err != nil {
				t.Fatal(err)
			}
		}
		return report.Waiting(c.look("n1"), c.look("n1").Default()).What
	}
	c.members["n2"].down = true
	if what := waits(); !strings.HasPrefix(what, "the trial run on name-of-n2, name-of-n3") || !strings.Contains(what, "blocked by: name-of-n2 does not answer: start it") {
		t.Errorf("n2 is down, and it waits for %s", what)
	}
	c.members["n2"].down = false
	if what := waits(); strings.Contains(what, "blocked") {
		t.Errorf("n2 is back, and it waits for %s", what)
	}
}

// If a member goes down during an upgrade, both the check and the wait reason name it, and suggest a fix that
// works in mid-upgrade.
func TestWait_MemberDownInRollout(t *testing.T) {
	c := newFleet(t, "", "n1", "n2", "n3")
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: c.look("n1").Default().Members, Options: control.DefaultOptions()})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	for _, id := range c.ids() {
		c.override(id, peer.PathHealth, func(context.Context, json.RawMessage) (any, error) { return peer.Health{}, nil })
	}
	c.members["n2"].down = true
	u := c.members["n1"].up

	r, err := u.Checker.Report(t.Context(), nil)
	for _, m := range r.Members {
		if down := m.ID == "n2"; err != nil || down != (len(m.Refusals()) > 0) {
			t.Errorf("%+v, %v", m, err)
		}
	}

	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n2", Attempt: 1})
	now := time.Now()
	u.driver.Now = func() time.Time { return now }
	missed := func() string {
		now = now.Add(time.Minute)
		if _, err := u.driver.Drive(t.Context(), c.look("n1")); err != nil {
			t.Fatal(err)
		}
		return report.Obstructed(c.look("n1").Default())
	}
	why := ""
	for looks := 0; why == "" && looks < 10; looks++ { // the first passes do other work
		why = missed()
	}
	if !strings.HasPrefix(why, "name-of-n2 does not answer") {
		t.Errorf("obstacle during its turn: %q", why)
	}
	if c.look("n1").Default().Wait.At == "" {
		t.Error("the wait has no timestamp")
	}
	c.done(fsm.OpTurnWithdraw, fsm.TurnRef{ID: stagedID, Member: "n2", Attempt: 1})
	c.done(fsm.OpTurnGrant, fsm.TurnRef{ID: stagedID, Member: "n2", Attempt: 2})
	if again := missed(); !strings.HasPrefix(again, "name-of-n2 does not answer") { // at once, since the previous ping failed too
		t.Errorf("obstacle during its next turn: %q", again)
	}
	c.members["n2"].down = false
	if back := missed(); back != "" {
		t.Errorf("obstacle after the member's return: %q", back)
	}
}

func TestVerify_Findings(t *testing.T) {
	broken := func(err error) func(context.Context, json.RawMessage) (any, error) {
		return func(context.Context, json.RawMessage) (any, error) { return nil, err }
	}
	for name, one := range map[string]struct {
		breaks func(*fleet)
		want   []string // name, member and a part of the text
	}{
		"a member is down": {func(c *fleet) { c.members["n2"].down = true }, []string{"answers name-of-n2: does not answer"}},
		"store stopped": {func(c *fleet) {
			c.override("n2", control.PathStanding, broken(model.Problemf(model.Unavailable, "no disk")))
		}, []string{"answers name-of-n2: is not healthy: no disk"}},
		"image differs from the record": {func(c *fleet) {
			c.setStanding("n2", control.Standing{Health: peer.Health{Image: "sha256:other"}, Version: "1.0.0"})
		}, []string{"record name-of-n2: its version is not recorded (1.0.0 sha256:other, expected 1.0.0 sha256:new)"}},
		"it runs an older version": {func(c *fleet) {
			c.setStanding("n2", control.Standing{Health: peer.Health{Image: "sha256:new"}, Version: "0.9.0"})
			c.runs("n2", "0.9.0", "sha256:new")
		}, []string{"version name-of-n2: runs a different version than the cluster (0.9.0, expected 1.0.0)"}},
		"unexpected newer version": {func(c *fleet) {
			c.setStanding("n2", control.Standing{Health: peer.Health{Image: "sha256:new"}, Version: "1.2.0"})
			c.runs("n2", "1.2.0", "sha256:new")
		}, []string{"issue name-of-n2: runs 1.2.0"}},
		"it has lost capabilities": {func(c *fleet) {
			c.setStanding("n2", control.Standing{Health: peer.Health{Image: "sha256:new"}, Version: "1.0.0", Lost: "cap_chown=p"})
		}, []string{"capabilities name-of-n2: its binary lacks capabilities that the previous one has (without cap_chown=p"}},
		"write fails": {func(c *fleet) { c.override("n2", "/upgrade/canary/write", broken(errors.New("no leader"))) },
			[]string{"write name-of-n2: a write through it fails: no leader"}},
		"its writes are lost": {func(c *fleet) { c.override("n2", "/upgrade/canary/write", broken(nil)) },
			[]string{"write name-of-n2: acknowledged a write that cannot be read through name-of-n2"}},
		"it cannot read": {func(c *fleet) { c.members["n2"].noIndex = errors.New("no quorum") },
			[]string{"read name-of-n2: a consistent read through it fails: no quorum", "read name-of-n2: a consistent read through it fails: no quorum"}},
		"concurrent verifications": {func(c *fleet) {
			n := 0
			c.override("n2", "/upgrade/canary/write", func(context.Context, json.RawMessage) (any, error) {
				n++
				c.writeOtherCanary(fmt.Sprint(n))
				return struct{}{}, nil
			})
		}, []string{"read name-of-n2: a write through it could not be read back: concurrent verifications overwrote it each time"}},
		"it reports an issue itself": {func(c *fleet) {
			m := c.members["n2"].up.Self
			m.Version, m.Image, m.Issues = "1.0.0", "sha256:new", []string{"its executable is gone"}
			c.done(fsm.OpMemberReport, fsm.MemberReport{Member: m})
		}, []string{"issue name-of-n2: its executable is gone"}},
	} {
		t.Run(name, func(t *testing.T) {
			c := verifiable(t, "n1", "n2", "n3")
			one.breaks(c)
			r := c.verified("n1")
			if r.OK || len(r.Findings) != len(one.want) {
				t.Fatalf("found %+v, want %q", r.Findings, one.want)
			}
			for i, want := range one.want {
				if got := r.Findings[i].Name + " " + r.Findings[i].String(); !strings.HasPrefix(got, want) {
					t.Errorf("found %q, want %q", got, want)
				}
			}
			for _, m := range r.Members {
				about := r.Findings[0].Member
				if about != "name-of-n2" || m.OK == (m.Name == about) {
					t.Errorf("%+v", m)
				}
			}
		})
	}
}

func TestVerify_WritesOncePerMember(t *testing.T) {
	c := verifiable(t, "n1", "n2", "n3")
	before := c.index
	c.verified("n1")
	if c.index != before+4 {
		t.Errorf("%d commands for three members and a mark", c.index-before)
	}
}

func TestVerify_RefusedDuringUpgrade(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.done(fsm.OpUpgradeRun, fsm.UpgradeStart{ID: stagedID})
	if _, err := c.members["n1"].up.Verifier.Verify(t.Context()); model.KindOf(err) != model.Conflict {
		t.Errorf("%v", err)
	}
}

// writesAlone gives a member a record that no other member has.
func (c *fleet) writesAlone(id string) {
	c.t.Helper()
	c.index++
	command := fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "only here"}})
	c.log(id, command)
	c.members[id].up.Store.Apply([]store.Entry{{Index: c.index, Term: 1, Data: command.Encode()}})
	for _, other := range c.ids() {
		if other != id {
			c.log(other, fsm.New(fsm.OpProbe, fsm.Probe{}))
		}
	}
}

func TestVerify_MinorityDiffers(t *testing.T) {
	c := verifiable(t, "n1", "n2", "n3")
	c.writesAlone("n2")
	r := c.verified("n1")
	if len(r.Findings) != 1 || r.Findings[0].Name != model.FindingDiffers || r.Findings[0].Member != "name-of-n2" || !strings.Contains(r.Findings[0].Remedy, "resync") {
		t.Errorf("%+v", r.Findings)
	}
}

func TestVerify_NoMajority(t *testing.T) {
	c := verifiable(t, "n1", "n2")
	c.writesAlone("n2")
	r := c.verified("n1")
	if len(r.Findings) != 1 || r.Findings[0].Name != model.FindingDiffers || r.Findings[0].Member != "" || !strings.Contains(r.Findings[0].What, "name-of-n1 against name-of-n2") {
		t.Errorf("%+v", r.Findings)
	}
}
