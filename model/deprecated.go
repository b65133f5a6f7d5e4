package model

// Earlier names of the phases.
const (
	// Deprecated: Use [PhaseStaged].
	Staged = PhaseStaged
	// Deprecated: Use [PhaseChecking].
	Checking = PhaseChecking
	// Deprecated: Use [PhaseRolling].
	Rolling = PhaseRolling
	// Deprecated: Use [PhaseVerifying].
	Verifying = PhaseVerifying
	// Deprecated: Use [PhaseMigrating].
	Migrating = PhaseMigrating
	// Deprecated: Use [PhaseReverting].
	Reverting = PhaseReverting
	// Deprecated: Use [PhaseFinished].
	Finished = PhaseFinished
	// Deprecated: Use [PhaseFailed].
	Failed = PhaseFailed
)

// Earlier names of the steps.
const (
	// Deprecated: Use [StepWaiting].
	Waiting = StepWaiting
	// Deprecated: Use [StepClaimed].
	Claimed = StepClaimed
	// Deprecated: Use [StepDraining].
	Draining = StepDraining
	// Deprecated: Use [StepLeaving].
	Leaving = StepLeaving
	// Deprecated: Use [StepProbation].
	Probation = StepProbation
	// Deprecated: Use [StepDone].
	Done = StepDone
	// Deprecated: Use [StepSkipped].
	Skipped = StepSkipped
	// Deprecated: Use [StepExcluded].
	Excluded = StepExcluded
	// Deprecated: Use [StepFailed].
	Broken = StepFailed
	// Deprecated: Use [StepReverting].
	Returning = StepReverting
	// Deprecated: Use [StepReverted].
	Reverted = StepReverted
)

// Plain reports whether o sets only Deadline, Probation, Window and Exclude.
//
// Deprecated: No release is limited to these options. Test the fields instead.
func (o Options) Plain() bool {
	return !o.Hold && o.HoldAfter == 0 && o.OnFailure == "" && len(o.Ignore) == 0 && o.Await == 0 && !o.Force && o.Backup == "" &&
		o.Soak == 0 && o.Stall == 0 && o.Simple()
}

// Simple reports whether o sets neither Mode nor Throttle.
//
// Deprecated: Every release supports these options. Test the fields instead.
func (o Options) Simple() bool { return o.Mode == "" && o.Throttle == 0 }
