package fsm

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// singleMember returns a one-member cluster at 1.1.0 whose member runs the given image.
func singleMember(t *testing.T, version, image string) *commands {
	t.Helper()
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.1.0", Level: Level}, Admin: model.User{Name: "admin"}})
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Platform: "linux/amd64", Version: version, Image: image}})
	return c
}

// bring stages and starts a package with the image "sha256:new".
func (c *commands) bring(digest, version string) (id string) {
	c.t.Helper()
	a := model.Archive{Digest: digest, Version: version, Images: map[string]string{"linux/amd64": "sha256:new", "linux/arm64": "sha256:other"}}
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: digest, Archive: a}})
	c.must(OpStageCommit, StageCommit{ID: digest, Upgrade: model.Upgrade{ID: digest, Archive: a, Phase: model.PhaseStaged}})
	c.must(OpUpgradeStart, UpgradeStart{ID: digest, Members: []model.Progress{{ID: "n1", Step: model.StepWaiting}}})
	return digest
}

func (c *commands) finish(id string) {
	c.t.Helper()
	c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseFinished})
}

// failed reverts n1 from the staged build, and unstages it.
func (c *commands) failed(id string) {
	c.t.Helper()
	c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseChecking, To: model.PhaseRolling})
	c.must(OpTurnGrant, TurnRef{ID: id, Member: "n1", Attempt: 1})
	c.must(OpTurnClaim, TurnClaim{ID: id, Member: "n1", Attempt: 1, Boot: "b"})
	c.must(OpTurnStep, TurnStep{ID: id, Member: "n1", Attempt: 1, From: model.StepClaimed, To: model.StepReverted, Reason: "it died", Failed: true})
	c.must(OpUpgradeMove, UpgradeMove{ID: id, From: model.PhaseRolling, To: model.PhaseFailed})
	c.must(OpUpgradeClear, UpgradeRef{ID: id})
}

func TestFailedBuild_KeptUntilCompletion(t *testing.T) {
	c := singleMember(t, "1.1.0", "sha256:old")
	c.failed(c.bring("one", "1.2.0"))
	again := model.Archive{Digest: "packed-again", Images: map[string]string{"linux/amd64": "sha256:new"}}
	if why := c.cluster().FailedBefore(again); why != "it died" {
		t.Errorf("same build in another package: %q", why)
	}
	elsewhere := model.Archive{Digest: "x", Images: map[string]string{"linux/arm64": "sha256:other"}}
	if why := c.cluster().FailedBefore(elsewhere); why != "" {
		t.Errorf("a build that no member ran is marked as failed: %q", why)
	}
	c.finish(c.bring("packed-again", "1.2.0"))
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Platform: "linux/amd64", Version: "1.2.0", Image: "sha256:new"}})
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "packed-again", Version: "1.2.0"})
	if why := c.cluster().FailedBefore(again); why != "" {
		t.Errorf("the completed build is still marked as failed: %q", why)
	}
}

// Completion depends on what the members run, not on the proposer or the package's name.
func TestComplete_ChecksVersions(t *testing.T) {
	for _, row := range []struct {
		what, says, runs string // says is the package's version; runs is the version that a member with its image reports
		allowed          bool
	}{
		{"label matches the binary", "1.2.0", "1.2.0", true},
		{"another build of the version", "1.1.0", "1.1.0", true},
		{"label above the running version", "9.9.9", "1.2.0", false},
		{"label below the running version", "1.1.0", "1.2.0", false},
		{"a version below the cluster's", "1.0.0", "1.0.0", false},
	} {
		c := singleMember(t, row.runs, "sha256:new")
		c.finish(c.bring("one", row.says))
		err := c.do(OpUpgradeComplete, UpgradeComplete{ID: "one", Version: row.says})
		if (err == nil) != row.allowed {
			t.Errorf("%s: %v", row.what, err)
		}
		if at := c.cluster().Version; !row.allowed && at != "1.1.0" {
			t.Errorf("%s: the cluster is at %s", row.what, at)
		}
	}
}
