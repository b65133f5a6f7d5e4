package fsm

import (
	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm/codec"
)

// This file holds what Apply does differently at each protocol level. A command's level is in its
// row (op.from), a field's in its tag (package codec), and a value's in gate_values.go.
//
// The old release runs an upgrade and compares digests of the records. So while a cluster
// is at an older level, Apply must write exactly the bytes of that level's release, and the
// leader must refuse fields that the release cannot decode.

// FirstLevel is the lowest protocol level that this build reads.
const FirstLevel = 3

// Released returns an error for a protocol level that no release has written.
func Released(level int) error {
	if level >= FirstLevel {
		return nil
	}
	return model.Problemf(model.Refused, "the data is at protocol level %d, from a development build older than the first release (level %d): keep it, run it with that build, complete an upgrade to a release of level %[2]d, and try again", level, FirstLevel)
}

// OldestLevel is the lowest protocol level at which this build serves, and of a member that it works with: that of the
// release before. Older data is raised at the start; see self.Raiser.
const OldestLevel = WayBackLevel

// Recent returns an error if a cluster or a member, which what names, is below OldestLevel.
func Recent(what string, level int) error {
	if level >= OldestLevel {
		return nil
	}
	return model.Problemf(model.Refused, "%s is older than release 1.8: complete an upgrade to 1.8 first, "+
		"or stop all members and then start this theseusd on each (docs/older-releases.md)", what)
}

// behaviour selects what Apply does where levels differ. The zero value is level 3.
type behaviour struct {
	// From level 4.
	stageNeedsCompletion bool // a finished upgrade blocks the next staging until it is completed
	checksCompletion     bool // completion checks versions as well as images, and clears failed builds
	failedByImage        bool // a failed build is recorded by its image, not by its package
	recordsRequester     bool // a rollback records who asked for it
	updatesHistory       bool // a finished upgrade's history entry is updated when members catch up late

	// From level 5.
	historyPerRun  bool // each run has its own start time and history entry
	stampsWaits    bool // a wait records when it was last updated
	keepsRate      bool // a migration job keeps its recent checkpoints
	transcribesJob bool // changing a migration's speed adds a line to the upgrade's transcript

	// From level 6.
	chainsAudit    bool // audit lines form hash chains
	splitsProfiles bool // the params of a large profile are separate records
	restoresAnyKey bool // a restore takes keys of the full length, and renumbers the history

	// From level 7.
	typedLines bool // each line of a transcript has an event

	// From level 8.
	typedState bool // records have ScheduleState, PausedAt, HoldAfter and LogKinds

	// From level 9.
	retriesPatches bool // the schedule may replace a patch that has failed before any turn
	estate         bool // see EstateLevel

	// From level 10.
	joinsClusters   bool // see IdentityLevel
	keepsSetUp      bool // labels outlast their member, and backups hold the settings
	haltsOnRemoval  bool // a run halts if a member is removed in its turn
	keepsPatched    bool // a completed patch or reboot keeps the row of a removed member
	limitsObserving bool // each member has a quota for host.observe
	blames          bool // a failed turn, a failed bake and an undo withhold versions
	splitsStagedRun bool // see stagedParts
	catchesUpBeside bool // a late member may catch up while keyed runs are open; leases keep their turns apart

	// From level 11.
	marksBlamed    bool // see model.Withheld.Blamed
	provesVersions bool // the hosts' records hold the time of a bake, and the proven versions
	explainsFound  bool // a change that is found in a maintenance gets its owner and reason

	// From level 12.
	recordsMigrations bool // see model.MigrationRecord
	migratesServices  bool // see model.ServiceData
	takesApprovals    bool // withholding a version takes its approvals back

	// From level 13.
	observesOutages  bool // see model.Outage.Observed and model.DataPoint
	confirmsAttempts bool // see model.MigrationTarget.Ran
	keepsResults     bool // see model.RunResult and model.LeftDown

	separatesServices bool // see separate.go
}

func behaviourAt(level int) behaviour {
	four, five, six := level >= 4, level >= 5, level >= 6
	return behaviour{
		stageNeedsCompletion: four, checksCompletion: four, failedByImage: four, recordsRequester: four, updatesHistory: four,
		historyPerRun: five, stampsWaits: five, keepsRate: five, transcribesJob: five,
		chainsAudit: six, splitsProfiles: six, restoresAnyKey: six,
		typedLines:      level >= 7,
		typedState:      level >= typedStateLevel,
		retriesPatches:  level >= WholeHostLevel,
		estate:          level >= EstateLevel,
		joinsClusters:   level >= IdentityLevel,
		keepsSetUp:      level >= IdentityLevel,
		keepsPatched:    level >= IdentityLevel,
		haltsOnRemoval:  level >= IdentityLevel,
		limitsObserving: level >= IdentityLevel,
		blames:          level >= IdentityLevel,
		splitsStagedRun: level >= IdentityLevel,
		catchesUpBeside: level >= IdentityLevel,
		marksBlamed:     level >= ServingLevel,
		provesVersions:  level >= ServingLevel,
		explainsFound:   level >= ServingLevel,

		recordsMigrations: level >= DataLevel,
		migratesServices:  level >= DataLevel,
		takesApprovals:    level >= DataLevel,

		observesOutages:  level >= WayBackLevel,
		confirmsAttempts: level >= WayBackLevel,
		keepsResults:     level >= WayBackLevel,

		separatesServices: level >= WayBackLevel,
	}
}

// IdentityLevel is the protocol level of release 1.5. From it on, a group follows its cluster's ID across service names.
const IdentityLevel = 10

// ServingLevel is the protocol level of release 1.6.
const ServingLevel = 11

// DataLevel is the protocol level of release 1.7.
const DataLevel = 12

// WayBackLevel is the protocol level of release 1.8.
const WayBackLevel = 13

const typedStateLevel = 8

// behaviourIn returns the behaviour at the level on record.
func behaviourIn(tx *bolt.Tx) (behaviour, error) {
	r, err := NewView(tx).Recorded("")
	return behaviourAt(r.Level), err
}

// WholeHostLevel is the protocol level from which a patch covers a host's other units, and the patch schedule
// has options.
const WholeHostLevel = 9

// HostWorkAt returns a copy of w without the fields and stages that a protocol level lacks.
func HostWorkAt(level int, w model.HostWork) model.HostWork {
	if level < stageLevel(w.Stage) {
		w.Stage = model.HostInstalling
	}
	return codec.StripLater(w, level)
}

// InstanceAt returns an instance without the fields that a protocol level lacks.
func InstanceAt(level int, in model.Instance) model.Instance { return codec.StripLater(in, level) }
