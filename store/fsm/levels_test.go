package fsm

import (
	"testing"

	"github.com/theseusd/theseus/model"
)

// The scenario of store/replay does not reach these differences between levels 3 and 4.
func TestLevel3_FailedBuildAndCompletion(t *testing.T) {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.1.0", Level: 3}, Admin: model.User{Name: "admin"}})
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "n1", Platform: "linux/amd64", Version: "1.1.0", Image: "sha256:new"}})
	c.failed(c.bring("package", "1.0.0"))
	c.finish(c.bring("package", "1.0.0"))

	// An upgrade that is not completed does not block a staging.
	c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: "next"}})
	// Completion checks only the image. It keeps the record of the failed build, which is identified by its
	// package.
	c.must(OpUpgradeComplete, UpgradeComplete{ID: "package", Version: "1.0.0"})
	if got := c.cluster(); got.Version != "1.0.0" || len(got.Failed) != 1 || got.Failed["package"] != "it died" {
		t.Errorf("the cluster is at %s with the failed builds %v", got.Version, got.Failed)
	}
}
