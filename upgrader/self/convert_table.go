package self

import (
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// convertSituation describes which conversions the cluster still needs.
type convertSituation struct {
	leading bool
	level   int  // the protocol level on record
	uniform bool // every member runs this build, and the cluster is at its version
	left    int  // pending conversions that a completion has enabled
	job     bool // an unfinished conversion job exists
}

const (
	raiseLevel action = "raise the protocol level to that of this build"
	makeJob    action = "create the job `" + fsm.ConvertAction + "`"
)

func convertRows() []rollout.Row[convertSituation, action] {
	return []rollout.Row[convertSituation, action]{
		rollout.When("the leader", "the protocol level is below that of this build, and every member runs this build", levelDue, raiseLevel),
		rollout.When("the leader", "records are in an older format, and no conversion job is waiting, running or failed", jobDue, makeJob),
	}
}

// levelDue reports whether to raise the protocol level: an earlier build created the cluster, and every
// member can now read this build's commands.
func levelDue(s convertSituation) bool { return s.leading && s.level < fsm.Level && s.uniform }

// jobDue reports whether to create a conversion job. A failed job is not replaced; like any job, it waits for
// an operator.
func jobDue(s convertSituation) bool { return s.leading && s.left > 0 && !s.job }
