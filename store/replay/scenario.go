package replay

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Scenario returns a cluster's whole history, starting from empty records. Every type of command that the
// given cluster allows takes effect at least once. Two versions that apply it must have equal records after
// each command. For a given version and cluster the bytes are always the same.
func Scenario(cluster model.Cluster) *Commands {
	c := &Commands{each: true}
	needs := func(op fsm.Op, part func(int) []fsm.Command) func(int) []fsm.Command {
		if fsm.Gate(op, cluster) != nil {
			return func(int) []fsm.Command { return nil }
		}
		return part
	}
	for _, part := range []func(before int) []fsm.Command{scenarioBegin(cluster), scenarioRestore, scenarioRecords, scenarioLarge(cluster), scenarioForward, scenarioBack, needs(fsm.OpUpgradeUnfit, scenarioUnfit),
		needs(fsm.OpRunStart, scenarioRun), needs(fsm.OpJobUndo, scenarioUndo), needs(fsm.OpUpgradeSoak, scenarioSoak), scenarioData, needs(fsm.OpUpgradePass, scenarioServices), needs(fsm.OpServiceFinalize, scenarioFinalize),
		needs(fsm.OpAttemptBegin, scenarioAttempts), needs(fsm.OpOutagePlan, scenarioOutage), needs(fsm.OpServiceReturn, scenarioReturn),
		needs(fsm.OpHostsStart, func(int) []fsm.Command { return scenarioHosts(cluster.Level) }),
		scenarioLate, scenarioJobs, scenarioActs, scenarioUsers, scenarioMembers, scenarioNotices, scenarioCare} {
		for _, one := range part(len(c.entries)) {
			if fsm.Gate(one.Op, cluster) == nil {
				one.ID, one.At = fmt.Sprintf("scenario-%d", len(c.entries)+1), scenarioTime
				c.entries = append(c.entries, fileEntry{Index: uint64(len(c.entries) + 1), Data: one.Encode()})
			}
		}
	}
	return c
}

const (
	scenarioOld  = "1.0.0"
	scenarioNew  = "1.1.0"
	scenarioTime = "2002-01-01T00:00:00Z" // of every command
)

func scenarioMember(id, version string) fsm.Command {
	return fsm.New(fsm.OpMemberReport, fsm.MemberReport{Member: model.Member{
		ID: id, Name: id, Version: version, Image: "sha256:" + version, Platform: "linux/amd64", Boot: id + version}})
}

// scenarioBegin creates a cluster at the protocol level of the given one, since a member that is rolled back
// may not support a higher level.
func scenarioBegin(like model.Cluster) func(int) []fsm.Command {
	return func(int) []fsm.Command {
		return []fsm.Command{
			fsm.New(fsm.OpClusterInit, fsm.ClusterInit{Cluster: model.Cluster{ID: "drill", Version: scenarioOld}, Admin: model.User{Name: "admin"}}),
			fsm.New(fsm.OpClusterLevel, fsm.ClusterLevel{Before: 0, Level: like.Level}),
		}
	}
}

// scenarioRecords creates the records that exist before any upgrade.
func scenarioRecords(int) []fsm.Command {
	const profile = "drill"
	other := model.Profile{Name: "other"}
	return []fsm.Command{
		scenarioMember("n1", scenarioOld), scenarioMember("n2", scenarioOld), scenarioMember("n3", scenarioOld),
		fsm.New(fsm.OpMemberRemove, fsm.MemberRemove{ID: "n3"}),
		fsm.New(fsm.OpTokenPut, fsm.TokenPut{Token: model.Token{Hash: "a", User: "admin", Expires: "2001-01-01T00:00:00Z"}}),
		fsm.New(fsm.OpTokenPut, fsm.TokenPut{Token: model.Token{Hash: "b", User: "admin", Expires: "2003-01-01T00:00:00Z"}}),
		fsm.New(fsm.OpTokenPrune, fsm.TokenPrune{Before: "2002-01-01T00:00:00Z"}),
		fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: profile}}),
		fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: other}),
		fsm.New(fsm.OpProfileChange, fsm.ProfileChange{Profile: model.Profile{Name: other.Name, Description: "drill"}, Was: fsm.EntryDigest(fsm.New("", other).Body)}),
		fsm.New(fsm.OpProfilePut, fsm.ProfilePut{Profile: model.Profile{Name: profile, Params: map[string]any{"a": 1}}}),
		fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: profile, Key: "b", Value: "two"}),
		fsm.New(fsm.OpParamRemove, fsm.ParamRemove{Profile: profile, Key: "a"}),
		fsm.New(fsm.OpParamsReplace, fsm.ParamsReplace{Profile: profile, Params: map[string]any{"c": []any{1.5, nil, true}}}),
		fsm.New(fsm.OpProfileDelete, fsm.ProfileDelete{Name: "other"}),
		fsm.New(fsm.OpProbe, fsm.Probe{Member: "n1"}),
		fsm.New(fsm.OpStateDigest, fsm.StateDigest{}),
		fsm.New(fsm.OpCanaryWrite, fsm.CanaryWrite{Canary: model.Canary{Member: "n1", Nonce: "drill"}}),
	}
}

// scenarioLarge creates a profile whose params are separate records.
func scenarioLarge(like model.Cluster) func(int) []fsm.Command {
	return func(int) []fsm.Command {
		if like.Level < 6 {
			return nil // the scenario of level 5 and below must not change, as older releases compute its digest too
		}
		const profile = "large"
		return []fsm.Command{
			fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: profile, Params: map[string]any{"a": strings.Repeat("x", 5000), "b": 1}}}),
			fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: profile, Key: "c", Value: "three"}),
			fsm.New(fsm.OpParamsChange, fsm.ParamsChange{Changes: []fsm.ParamChange{{Profile: profile, Key: "b", Was: json.RawMessage("1"), Now: json.RawMessage("2")}}}),
			fsm.New(fsm.OpParamRemove, fsm.ParamRemove{Profile: profile, Key: "c"}),
		}
	}
}

func scenarioArchive() model.Archive {
	return model.Archive{Digest: "drill", Size: 1, Version: scenarioNew, Images: map[string]string{"linux/amd64": "sha256:" + scenarioNew}}
}

func scenarioPlan() []model.Progress {
	return []model.Progress{
		{ID: "n1", Step: model.StepWaiting, From: scenarioOld, Image: "sha256:" + scenarioOld},
		{ID: "n2", Step: model.StepWaiting, From: scenarioOld, Image: "sha256:" + scenarioOld}}
}

// scenarioStaged stages a package on every member.
func scenarioStaged(id string) []fsm.Command { return scenarioStagedWith(id, scenarioArchive()) }

func scenarioStagedWith(id string, archive model.Archive) []fsm.Command {
	vote := func(op fsm.Op, member string) fsm.Command { return fsm.New(op, fsm.StageVote{ID: id, Member: member}) }
	ref := fsm.StageRef{ID: id}
	return []fsm.Command{
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id + "-dropped", Archive: archive}}),
		fsm.New(fsm.OpStageDrop, fsm.StageRef{ID: id + "-dropped"}),
		fsm.New(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: id, Archive: archive}}),
		vote(fsm.OpStageAnswer, "n1"), vote(fsm.OpStageAnswer, "n2"),
		fsm.New(fsm.OpStageRenew, ref), fsm.New(fsm.OpStageSeal, ref),
		vote(fsm.OpStageAttest, "n1"), vote(fsm.OpStageAttest, "n2"),
		fsm.New(fsm.OpStageCommit, fsm.StageCommit{ID: id, Upgrade: model.Upgrade{
			ID: id, Archive: archive, From: scenarioOld, Phase: model.PhaseStaged, By: "admin", Members: scenarioPlan()}}),
	}
}

// scenarioTurn runs one member's turn, after a grant that is withdrawn.
func scenarioTurn(id, member string, attempt int, grant fsm.Op, to model.Step) []fsm.Command {
	ref := fsm.TurnRef{ID: id, Member: member, Attempt: attempt}
	step := func(from, to model.Step) fsm.Command {
		return fsm.New(fsm.OpTurnStep, fsm.TurnStep{ID: id, Member: member, Attempt: attempt + 1, From: from, To: to, Boot: "b", Reason: "drill"})
	}
	again := fsm.TurnRef{ID: id, Member: member, Attempt: attempt + 1, Note: "granted"}
	return []fsm.Command{
		fsm.New(grant, ref), fsm.New(fsm.OpTurnWithdraw, ref), fsm.New(grant, again),
		fsm.New(fsm.OpTurnClaim, fsm.TurnClaim{ID: id, Member: member, Attempt: attempt + 1, Boot: "b"}),
		step(model.StepClaimed, model.StepDraining), step(model.StepDraining, model.StepLeaving),
		step(model.StepLeaving, model.StepProbation), step(model.StepProbation, to),
	}
}

func scenarioMove(id string, from, to model.Phase) fsm.Command {
	return fsm.New(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: id, From: from, To: to, Note: string(to)})
}

// scenarioForward is an upgrade that fails, is resumed, finishes and is unstaged.
func scenarioForward(int) []fsm.Command {
	const id = "forward"
	at := model.Schedule{At: "2030-01-01T00:00:00Z", By: "admin"}
	ref := fsm.UpgradeRef{ID: id, Note: "drill"}
	wait := model.Wait{For: "drill", Passed: 2, Why: "drill"}
	checked := func(run int, findings ...string) fsm.Command {
		return fsm.New(fsm.OpUpgradeChecked, fsm.UpgradeChecked{ID: id, Run: run, Member: "n1", Findings: findings})
	}
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpUpgradeSchedule, fsm.UpgradeSchedule{ID: id, Schedule: &at}),
		fsm.New(fsm.OpScheduleDue, fsm.ScheduleDue{ID: id, Schedule: at, Members: scenarioPlan()}),
		checked(1, "drill"), scenarioMove(id, model.PhaseChecking, model.PhaseFailed),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: scenarioPlan(), Note: "started"}),
		fsm.New(fsm.OpUpgradeElapsed, fsm.UpgradeElapsed{ID: id, For: "drill", Passed: 1}), fsm.New(fsm.OpUpgradeWait, fsm.UpgradeWait{ID: id, Wait: wait}),
		checked(2), fsm.New(fsm.OpUpgradeNote, ref), fsm.New(fsm.OpUpgradeBackup, fsm.UpgradeBackup{ID: id, Run: 2, Backup: "drill"}), scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
		fsm.New(fsm.OpUpgradePause, fsm.UpgradePause{ID: id, By: "admin"}), fsm.New(fsm.OpUpgradeResume, ref),
	}, scenarioTurn(id, "n1", 1, fsm.OpTurnGrant, model.StepDone), []fsm.Command{
		scenarioMember("n1", scenarioNew), fsm.New(fsm.OpClusterFloor, fsm.ClusterFloor{Version: scenarioNew}),
		fsm.New(fsm.OpUpgradeProof, fsm.UpgradeProof{ID: id, Proof: model.Proof{Run: 2, Member: "n1"}}),
		fsm.New(fsm.OpUpgradeProbed, fsm.UpgradeProbed{ID: id, Run: 2, Member: "n1", Runs: model.Executable{Version: scenarioNew}, Seen: map[string]model.Probes{"n2": {Sent: 3, Failed: 1, Out: 2, Stall: 2}}}),
		fsm.New(fsm.OpUpgradeSkip, fsm.UpgradeMember{ID: id, Member: "n2"}), scenarioMember("n2", scenarioNew),
		scenarioMove(id, model.PhaseRolling, model.PhaseVerifying),
		fsm.New(fsm.OpUpgradeVerified, fsm.UpgradeMember{ID: id, Member: "n1"}), fsm.New(fsm.OpUpgradeVerified, fsm.UpgradeMember{ID: id, Member: "n2"}),
		scenarioMove(id, model.PhaseVerifying, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeComplete, fsm.UpgradeComplete{ID: id, Version: scenarioNew}), fsm.New(fsm.OpReceiptPut, fsm.ReceiptPut{Number: 1, Upgrade: id, Outcome: model.OutcomeCompleted}), fsm.New(fsm.OpUpgradeClear, ref),
	})
}

// scenarioBack is an upgrade that is rolled back, and is stopped in its next run.
func scenarioBack(int) []fsm.Command {
	const id = "back"
	ref := fsm.UpgradeRef{ID: id}
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpUpgradeRun, fsm.UpgradeStart{ID: id, Options: model.Options{Hold: true, HoldAfter: 1}, Members: scenarioPlan()}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
	}, scenarioTurn(id, "n1", 1, fsm.OpTurnGrant, model.StepDone), []fsm.Command{
		fsm.New(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: id, By: "admin"}),
		fsm.New(fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: id, From: model.PhaseRolling, Going: []string{"n1"}}),
		fsm.New(fsm.OpTurnBack, fsm.TurnRef{ID: id, Member: "n1", Attempt: 3}), fsm.New(fsm.OpTurnWithdraw, fsm.TurnRef{ID: id, Member: "n1", Attempt: 3}),
		fsm.New(fsm.OpUpgradeCorrect, fsm.UpgradeCorrect{ID: id, Member: "n1", From: model.StepReverting, To: model.StepReverted, Reason: "drill"}),
		fsm.New(fsm.OpUpgradeReverted, fsm.UpgradeReverted{ID: id, Back: model.BackDone, Final: "drill"}),
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: scenarioPlan()}),
		fsm.New(fsm.OpUpgradeStop, ref), fsm.New(fsm.OpUpgradeClear, ref),
	})
}

// scenarioUnfit is an upgrade whose build fails on the first member, for clusters that record this.
func scenarioUnfit(int) []fsm.Command {
	const id = "unfit"
	ref := fsm.UpgradeRef{ID: id}
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: scenarioPlan()}), scenarioMove(id, model.PhaseChecking, model.PhaseRolling),
	}, scenarioTurn(id, "n1", 1, fsm.OpTurnGrant, model.StepDone), []fsm.Command{
		fsm.New(fsm.OpUpgradeUnfit, fsm.UpgradeUnfit{ID: id, Member: "n1", Why: "drill"}),
		fsm.New(fsm.OpRollbackBegin, fsm.UpgradeRevert{ID: id, From: model.PhaseRolling, Going: []string{"n1"}}),
		fsm.New(fsm.OpUpgradeStop, ref), fsm.New(fsm.OpUpgradeClear, ref),
	})
}

// scenarioLate is an upgrade that a member catches up with after its end.
func scenarioLate(int) []fsm.Command {
	const id = "late"
	plan := scenarioPlan()
	plan[1].Step = model.StepExcluded
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: id, Members: plan}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling), scenarioMove(id, model.PhaseRolling, model.PhaseVerifying), scenarioMove(id, model.PhaseVerifying, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeBack, fsm.UpgradeMember{ID: id, Member: "n2"}),
		fsm.New(fsm.OpUpgradeLate, fsm.UpgradeLate{ID: id, Member: "n2", Boot: "b"}),
	})
}

// scenarioJobs has two jobs: one fails, is triggered again and finishes; the other is canceled.
func scenarioJobs(int) []fsm.Command {
	const one, two = "job one", "job two"
	return []fsm.Command{
		fsm.New(fsm.OpJobMake, fsm.JobMake{ID: one, Action: "drill", By: "admin"}),
		fsm.New(fsm.OpJobTake, fsm.JobTake{ID: one, Runner: "n1", Boot: "b", Note: "taken"}),
		fsm.New(fsm.OpJobProgress, fsm.JobProgress{ID: one, Epoch: 1, Done: 1, Total: 2, Checkpoint: "1", Lines: []string{"drill"}}),
		fsm.New(fsm.OpJobEnd, fsm.JobEnd{ID: one, Epoch: 1, To: model.JobFailed, Error: "sample"}),
		fsm.New(fsm.OpJobTrigger, fsm.JobAsk{ID: one, Note: "triggered"}),
		fsm.New(fsm.OpJobTake, fsm.JobTake{ID: one, Epoch: 1, Runner: "n2", Boot: "b"}),
		fsm.New(fsm.OpJobEnd, fsm.JobEnd{ID: one, Epoch: 2, To: model.JobDone}),
		fsm.New(fsm.OpJobMake, fsm.JobMake{ID: two, Action: "drill", By: "admin"}),
		fsm.New(fsm.OpJobCancel, fsm.JobAsk{ID: two}),
	}
}

// scenarioData is an upgrade whose migration finishes but fails the final check. before is the number of
// preceding commands.
func scenarioData(before int) []fsm.Command {
	const id, name = "data", "drill"
	archive := scenarioArchive()
	archive.Migrations = []model.Migration{{Name: name, Phase: model.Migrate, Images: map[string]string{"linux/amd64": "sha256:drill"}}}
	begin := slices.Concat(scenarioStagedWith(id, archive), []fsm.Command{
		fsm.New(fsm.OpUpgradeRun, fsm.UpgradeStart{ID: id, Options: model.Options{Throttle: 1}, Members: scenarioPlan()}),
		scenarioMove(id, model.PhaseChecking, model.PhaseRolling), scenarioMove(id, model.PhaseRolling, model.PhaseVerifying), scenarioMove(id, model.PhaseVerifying, model.PhaseMigrating),
		fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: name, By: "admin", Holds: true, Note: "begins"}),
	})
	job := fsm.MigrationJob(name, uint64(before+len(begin)))
	value := json.RawMessage(`"drill"`)
	return slices.Concat(begin, []fsm.Command{
		fsm.New(fsm.OpJobTake, fsm.JobTake{ID: job, Runner: "n1", Boot: "b"}),
		fsm.New(fsm.OpJobPace, fsm.JobPace{ID: job, Rate: 1, Paused: "admin", Note: "paused"}),
		fsm.New(fsm.OpJobWrite, fsm.JobWrite{ID: job, Epoch: 1, Op: fsm.OpProfileCreate, Body: json.RawMessage(`{"profile":{"Name":"data"}}`)}),
		fsm.New(fsm.OpJobProgress, fsm.JobProgress{ID: job, Epoch: 1, Done: 1, Total: 2, Checkpoint: "1"}),
		fsm.New(fsm.OpJobEnd, fsm.JobEnd{ID: job, Epoch: 1, To: model.JobDone}),
		fsm.New(fsm.OpUpgradeRemigrate, fsm.UpgradeRemigrate{ID: id, Names: []string{name}, Note: "left over"}),
		fsm.New(fsm.OpParamsChange, fsm.ParamsChange{Changes: []fsm.ParamChange{{Profile: "data", Key: "k", Now: value}}}),
		fsm.New(fsm.OpParamsChange, fsm.ParamsChange{Changes: []fsm.ParamChange{{Profile: "data", Key: "k", Was: value}, {Profile: "data", Key: "l", Now: value}}}),
		fsm.New(fsm.OpUpgradeStop, fsm.UpgradeRef{ID: id}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
		fsm.New(fsm.OpStoreConvert, fsm.Convert{}),
	})
}

// scenarioUsers creates a user, issues tokens, deletes the user, and sets the trusted package keys.
func scenarioUsers(int) []fsm.Command {
	const name = "drill"
	token := func(hash, parent, password string) fsm.Command {
		return fsm.New(fsm.OpTokenIssue, fsm.TokenIssue{Token: model.Token{Hash: hash, User: name, Expires: "2030-01-01T00:00:00Z", Role: "viewer", Parent: parent}, Password: password})
	}
	return []fsm.Command{
		fsm.New(fsm.OpUserCreate, fsm.UserCreate{User: model.User{Name: name, Role: "viewer"}}),
		fsm.New(fsm.OpUserRole, fsm.UserRole{Name: name, Role: "operator"}),
		token("c", "", ""), token("d", "c", ""), token("e", "", ""), fsm.New(fsm.OpTokenRevoke, fsm.TokenRevoke{User: name, ID: "c"}),
		fsm.New(fsm.OpUserPassword, fsm.UserPassword{Name: name, Password: name}), token("f", "", name),
		fsm.New(fsm.OpUserDelete, fsm.UserDelete{Name: name}),
		fsm.New(fsm.OpKeysPut, fsm.KeysPut{List: model.KeyList{List: "first"}}),
		fsm.New(fsm.OpKeysPut, fsm.KeysPut{List: model.KeyList{List: "second"}, Have: 1}),
	}
}

// scenarioActs returns audited user commands, first without and then with hash chains.
func scenarioActs(int) []fsm.Command {
	actor := model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"}
	note := model.Act{Actor: actor, What: "drill", Class: model.AuditWork}
	const chained = 6 // the protocol level
	return []fsm.Command{
		fsm.New(fsm.OpProfileCreate, fsm.ProfileCreate{Profile: model.Profile{Name: "acts"}}).GivenBy(actor, fsm.FirstLevel),
		fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "acts", Key: "k", Value: "v"}).GivenBy(actor, fsm.FirstLevel),
		fsm.New(fsm.OpJobMake, fsm.JobMake{ID: "job three", Action: "drill", By: "admin"}).GivenBy(actor, fsm.FirstLevel),
		fsm.NewAudit(fsm.FirstLevel, note),
		fsm.New(fsm.OpParamSet, fsm.ParamSet{Profile: "acts", Key: "k", Value: "w"}).GivenBy(actor, chained),
		fsm.NewAudit(chained, note), fsm.NewAudit(chained, note),
	}
}

// scenarioSoak is a scheduled upgrade that soaks and is rolled back. An operator aborts its next run.
func scenarioSoak(int) []fsm.Command {
	const id = "soak"
	at := model.Schedule{At: "2030-01-01T00:00:00Z", By: "admin", Options: model.Options{Soak: 2}}
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpUpgradeOrder, fsm.UpgradeSchedule{ID: id, Schedule: &at}),
		fsm.New(fsm.OpOrderDue, fsm.ScheduleDue{ID: id, Schedule: at, Members: scenarioPlan()}),
		scenarioMove(id, model.PhaseChecking, model.PhaseFinished),
		fsm.New(fsm.OpUpgradeSoak, fsm.UpgradeSoak{ID: id, Run: 1, Passed: 1}),
		fsm.New(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: id, By: "admin"}),
		fsm.New(fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: id, From: model.PhaseFinished}),
		fsm.New(fsm.OpUpgradeReverted, fsm.UpgradeReverted{ID: id, Back: model.BackDone, Final: "drill"}),
		fsm.New(fsm.OpUpgradeBegin, fsm.UpgradeStart{ID: id, Options: model.Options{Soak: 2}, Members: scenarioPlan()}),
		fsm.New(fsm.OpUpgradeAbort, fsm.UpgradeAbort{ID: id, By: "admin"}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	})
}

// scenarioRun is an upgrade that is scheduled with a stall limit, and restarted with the same options.
func scenarioRun(int) []fsm.Command {
	const id = "run"
	at := model.Schedule{At: "2030-01-01T00:00:00Z", By: "admin", Options: model.Options{Stall: 2}}
	return slices.Concat(scenarioStaged(id), []fsm.Command{
		fsm.New(fsm.OpRunOrder, fsm.UpgradeSchedule{ID: id, Schedule: &at}),
		fsm.New(fsm.OpRunDue, fsm.ScheduleDue{ID: id, Schedule: at, Members: scenarioPlan()}),
		scenarioMove(id, model.PhaseChecking, model.PhaseFailed),
		fsm.New(fsm.OpRunStart, fsm.UpgradeStart{ID: id, Options: model.Options{Stall: 2}, Members: scenarioPlan()}),
		fsm.New(fsm.OpUpgradeAbort, fsm.UpgradeAbort{ID: id, By: "admin"}), fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	})
}

// scenarioUndo is an upgrade whose migration is undone for a rollback, which is cancelled the first time.
// before is the number of preceding commands.
func scenarioUndo(before int) []fsm.Command {
	const id, name = "undo", "drill"
	archive := scenarioArchive()
	archive.Migrations = []model.Migration{{Name: name, Phase: model.Migrate, Undo: true, Images: map[string]string{"linux/amd64": "sha256:drill"}}}
	begin := slices.Concat(scenarioStagedWith(id, archive), []fsm.Command{
		fsm.New(fsm.OpRunStart, fsm.UpgradeStart{ID: id, Options: model.Options{Stall: 2}, Members: scenarioPlan()}),
		scenarioMove(id, model.PhaseChecking, model.PhaseFinished),
		fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: name, Note: "begins"}),
		fsm.New(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: id, By: "admin"}),
		fsm.New(fsm.OpJobUndo, fsm.JobUndo{Upgrade: id, Action: name}),
		fsm.New(fsm.OpRollbackCancel, fsm.UpgradeRef{ID: id, Note: "cancelled"}),
		fsm.New(fsm.OpJobMigrate, fsm.JobMigrate{Upgrade: id, Action: name, Note: "begins"}),
		fsm.New(fsm.OpUpgradeRollback, fsm.UpgradeRollback{ID: id, By: "admin"}),
		fsm.New(fsm.OpJobUndo, fsm.JobUndo{Upgrade: id, Action: name, Holds: true}),
	})
	job := fsm.MigrationJob(name, uint64(before+len(begin)))
	return slices.Concat(begin, []fsm.Command{
		fsm.New(fsm.OpJobTake, fsm.JobTake{ID: job, Runner: "n1", Boot: "b"}),
		fsm.New(fsm.OpJobEnd, fsm.JobEnd{ID: job, Epoch: 1, To: model.JobDone}),
		fsm.New(fsm.OpUpgradeRevert, fsm.UpgradeRevert{ID: id, From: model.PhaseFinished}),
		fsm.New(fsm.OpUpgradeReverted, fsm.UpgradeReverted{ID: id, Back: model.BackDone, Final: "drill"}),
		fsm.New(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: id}),
	})
}

// scenarioMembers enrols one member and permanently removes one.
func scenarioMembers(int) []fsm.Command {
	return []fsm.Command{
		fsm.New(fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Hash: "c", Expires: "2001-01-01T00:00:00Z", Uses: 1}}),
		fsm.New(fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Hash: "d", Expires: "2003-01-01T00:00:00Z", Uses: 1}, Before: "2002-01-01T00:00:00Z"}),
		fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{ID: "n4", Name: "n4", Token: "d"}}),
		fsm.New(fsm.OpInviteRevoke, fsm.InviteRevoke{Hash: "d"}),
		fsm.New(fsm.OpMemberRevoke, fsm.MemberRevoke{ID: "n2"}),
		fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: model.Authorities{Number: 1, Next: &model.Authority{Cert: []byte("b")}}}),
		fsm.New(fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{Hash: "e", Expires: "2003-01-01T00:00:00Z", Uses: 1}}),
		fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: model.Authorities{Number: 2, Current: model.Authority{Cert: []byte("b")}, Retired: []string{"a"}}}),
		fsm.New(fsm.OpEventPost, fsm.EventPost{Type: "drill", Action: "begin", Key: "n1", Object: []byte(`1`)}),
	}
}

// scenarioNotices has one notification delivered at the second attempt, and one abandoned.
func scenarioNotices(int) []fsm.Command {
	attempt := func(number int) fsm.SendAttempt {
		return fsm.SendAttempt{ID: "a", To: "sample", Number: number, Member: "n1"}
	}
	notice := func(id string) fsm.Command {
		return fsm.New(fsm.OpNoticePut, fsm.NoticePut{Notice: model.Notice{ID: id, Type: model.NoticeFailed, Text: "sample"}})
	}
	return []fsm.Command{
		fsm.New(fsm.OpReceiverPut, fsm.ReceiverPut{Receiver: model.Receiver{Name: "sample", URL: "https://192.0.2.1/"}}),
		notice("a"), notice("b"),
		fsm.New(fsm.OpNoticeClaim, attempt(1)), fsm.New(fsm.OpNoticeEnd, fsm.NoticeEnd{SendAttempt: attempt(1), Error: "sample"}),
		fsm.New(fsm.OpNoticeClaim, attempt(2)), fsm.New(fsm.OpNoticeEnd, fsm.NoticeEnd{SendAttempt: attempt(2)}),
		fsm.New(fsm.OpReceiverDelete, fsm.ReceiverDelete{Name: "sample"}),
	}
}
