package authz

import (
	"maps"

	"github.com/theseusd/theseus/store/fsm"
)

// rule says who may propose one command, and within which limits.
type rule struct {
	allowed []role               // the proposer must match at least one
	size    int                  // maximum body size in bytes
	also    func(proposal) error // an additional check
}

func onlyBy(allowed ...role) rule { return rule{allowed: allowed, size: small} }

// by returns a rule that allows the given proposers and the leader, which often acts for other members.
func by(allowed ...role) rule { return onlyBy(append(allowed, leader())...) }

func (r rule) upTo(size int) rule { r.size = size; return r }

func (r rule) unless(why func(proposal) error) rule { r.also = why; return r }

// rules returns the authorization table, with a row for each log command.
func rules() map[fsm.Op]rule {
	all := map[fsm.Op]rule{}
	for _, part := range []map[fsm.Op]rule{ofMembers(), ofUsers(), ofData(), ofStaging(), ofUpgrade(), controlRules(), ofTurn(), ofServices(), ofHosts(), ofJobs(), nextRules()} {
		maps.Copy(all, part)
	}
	return all
}

func ofMembers() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpClusterInit:  onlyBy(),
		fsm.OpClusterLevel: onlyBy(leader()),
		fsm.OpClusterFloor: onlyBy(leader()),
		fsm.OpAuthorityPut: onlyBy(leader()),
		fsm.OpStoreConvert: onlyBy(leader()),
		fsm.OpStateDigest:  by(everyMember()), // any member may compare the members' records
		fsm.OpProbe:        by(itself(func(c fsm.Probe) string { return c.Member })),
		fsm.OpCanaryWrite:  by(itself(func(c fsm.CanaryWrite) string { return c.Canary.Member })),

		fsm.OpMemberReport: by(itself(func(c fsm.MemberReport) string { return c.Member.ID })).unless(nameTaken), // the leader reports new members
		fsm.OpMemberEnrol:  by(itself(func(c fsm.MemberEnrol) string { return c.Enrolment.ID }), enroller()),
		fsm.OpMemberRevoke: onlyBy(leader()),
		fsm.OpMemberRole:   onlyBy(leader()),
		fsm.OpMemberRemove: onlyBy(leader()),
	}
}

func ofUsers() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpUserCreate:     onlyBy(user()),
		fsm.OpUserRole:       onlyBy(user()),
		fsm.OpUserPassword:   onlyBy(user()),
		fsm.OpUserDelete:     onlyBy(user()),
		fsm.OpTokenPut:       onlyBy(user()).unless(tokenExpiry()),
		fsm.OpTokenIssue:     onlyBy(user()).unless(tokenExpiry()),
		fsm.OpTokenRevoke:    onlyBy(user()),
		fsm.OpTokenPrune:     by(everyMember()).unless(pruneBefore()), // occasionally, at a login
		fsm.OpKeysPut:        onlyBy(user()).upTo(outputLimit),        // each member verifies the key list's signatures itself
		fsm.OpReceiverPut:    onlyBy(user()),
		fsm.OpReceiverDelete: onlyBy(user()),
		fsm.OpInviteMake:     onlyBy(user()).unless(inviteExpiry()),
		fsm.OpInviteRevoke:   onlyBy(user()),
	}
}

func ofData() map[fsm.Op]rule {
	backup := itself(func(c fsm.BackupMade) string { return c.Backup.Member })
	return map[fsm.Op]rule{
		fsm.OpProfileCreate: by(user()).upTo(dataLimit),
		fsm.OpProfilePut:    by(user()).upTo(dataLimit),
		fsm.OpProfileChange: by(user()).upTo(dataLimit),
		fsm.OpProfileDelete: by(user()),
		fsm.OpParamSet:      by(user()).upTo(dataLimit),
		fsm.OpParamRemove:   by(user()),
		fsm.OpParamsReplace: by(user()).upTo(dataLimit),
		fsm.OpParamsChange:  by(user()).upTo(dataLimit),
		fsm.OpEventPost:     by(user()).upTo(dataLimit),

		fsm.OpBackupMade:    by(backup),
		fsm.OpRestoreBegin:  by(everyMember()), // on behalf of a user, who is named in the commit
		fsm.OpRestorePut:    by(everyMember()).upTo(dataLimit),
		fsm.OpRestoreDrop:   by(everyMember()),
		fsm.OpRestoreCommit: by(user()),

		fsm.OpRestoreDismiss:   onlyBy(user()),
		fsm.OpBackupSchedule:   onlyBy(user()),
		fsm.OpBackupUnschedule: onlyBy(user()),
		fsm.OpBackupAttempt:    onlyBy(leader()),
		fsm.OpProfilesRestore:  onlyBy(user()).upTo(dataLimit),
	}
}

func ofStaging() map[fsm.Op]rule {
	vote := itself(func(c fsm.StageVote) string { return c.Member })
	return map[fsm.Op]rule{
		fsm.OpStageAnnounce: by(recipient()).upTo(dataLimit),
		fsm.OpStageAnswer:   by(vote),
		fsm.OpStageRenew:    by(receiver()),
		fsm.OpStageSeal:     by(receiver()),
		fsm.OpStageAttest:   by(vote),
		fsm.OpStageCommit:   onlyBy(leader()),
		fsm.OpStageDrop:     by(user(), receiver()),
	}
}

func ofUpgrade() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpUpgradeMove:     onlyBy(leader()),
		fsm.OpUpgradeElapsed:  onlyBy(leader()),
		fsm.OpUpgradeWait:     by(holder()),
		fsm.OpUpgradeNote:     onlyBy(leader()),
		fsm.OpUpgradeEvent:    by(itself(func(c fsm.UpgradeEvent) string { return c.Member })),
		fsm.OpUpgradeBackup:   onlyBy(leader()),
		fsm.OpUpgradeProof:    onlyBy(leader()),
		fsm.OpUpgradeUnfit:    onlyBy(leader()),
		fsm.OpUpgradeSoak:     onlyBy(leader()),
		fsm.OpReceiptPut:      onlyBy(leader()),
		fsm.OpNoticePut:       onlyBy(leader()),
		fsm.OpNoticeClaim:     onlyBy(leader()),
		fsm.OpTroublesPut:     onlyBy(leader()),
		fsm.OpNoticeEnd:       by(itself(func(c fsm.NoticeEnd) string { return c.Member })), // the sender may no longer be the leader
		fsm.OpUpgradeRevert:   onlyBy(leader()),
		fsm.OpRollbackBegin:   onlyBy(leader()),
		fsm.OpUpgradeReverted: onlyBy(leader()),
		fsm.OpScheduleDue:     onlyBy(leader()),
		fsm.OpOrderDue:        onlyBy(leader()),
		fsm.OpRunDue:          onlyBy(leader()),
	}
}

// controlRules returns the rules for operators' upgrade commands. The leader also proposes these itself when
// they are due.
func controlRules() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpUpgradeStart:    by(user()).upTo(dataLimit),
		fsm.OpUpgradeRun:      by(user()).upTo(dataLimit),
		fsm.OpUpgradeBegin:    by(user()).upTo(dataLimit),
		fsm.OpRunStart:        by(user()).upTo(dataLimit),
		fsm.OpUpgradeSchedule: by(user()).upTo(dataLimit),
		fsm.OpUpgradeOrder:    by(user()).upTo(dataLimit),
		fsm.OpRunOrder:        by(user()).upTo(dataLimit),
		fsm.OpUpgradePause:    by(user()),
		fsm.OpUpgradeResume:   by(user()).upTo(dataLimit),
		fsm.OpUpgradeStop:     by(user()),
		fsm.OpUpgradeAbort:    by(user()),
		fsm.OpUpgradeRollback: by(user()),
		fsm.OpRollbackCancel:  by(user()),
		fsm.OpUpgradeComplete: by(user()),
		fsm.OpUpgradeClear:    by(user()),
	}
}

func ofTurn() map[fsm.Op]rule {
	checked := itself(func(c fsm.UpgradeChecked) string { return c.Member })
	member := itself(func(c fsm.UpgradeMember) string { return c.Member })
	return map[fsm.Op]rule{
		fsm.OpTurnGrant:       onlyBy(leader()),
		fsm.OpTurnBack:        onlyBy(leader()),
		fsm.OpTurnWithdraw:    onlyBy(leader()),
		fsm.OpTurnClaim:       by(itself(func(c fsm.TurnClaim) string { return c.Member })),
		fsm.OpTurnStep:        by(itself(func(c fsm.TurnStep) string { return c.Member })).upTo(outputLimit),
		fsm.OpUpgradeChecked:  by(checked).upTo(outputLimit),
		fsm.OpUpgradeVerified: by(member),
		fsm.OpUpgradeBack:     by(member),
		fsm.OpUpgradeProbed:   by(itself(func(c fsm.UpgradeProbed) string { return c.Member })).upTo(dataLimit),
		fsm.OpUpgradeLate:     by(everyMember()), // proposed on behalf of a member whose store has stopped
		fsm.OpUpgradeSkip:     onlyBy(leader()),
		fsm.OpUpgradeCorrect:  onlyBy(leader()),
	}
}

func ofServices() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpUpgradePass:     onlyBy(leader()),
		fsm.OpTurnWave:        onlyBy(leader()).upTo(dataLimit),
		fsm.OpUpgradeSick:     onlyBy(leader()),
		fsm.OpUpgradePoint:    by(everyMember()), // any host may be the first to see the new version lead
		fsm.OpUpgradeApprove:  by(user()),
		fsm.OpServiceRestart:  by(user()).upTo(dataLimit),
		fsm.OpServiceReturn:   by(user()).upTo(dataLimit),
		fsm.OpUpgradeRecall:   by(everyMember()), // may be proposed on behalf of a member whose store has stopped
		fsm.OpServicePrepare:  by(everyMember()), // a host requests it, and the leader records the results
		fsm.OpServiceFinalize: onlyBy(leader()),
		fsm.OpServiceBackup:   by(itself(func(c fsm.ServiceBackup) string { return c.Member })),
	}
}

func ofHosts() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpHostsStart:       by(user()).upTo(dataLimit),
		fsm.OpHostWork:         by(itself(func(c fsm.HostWork) string { return c.Member })).upTo(dataLimit),
		fsm.OpHostGiveUp:       onlyBy(user()),
		fsm.OpMaintenanceEnter: onlyBy(user()),
		fsm.OpMaintenanceExit:  onlyBy(user()),
		fsm.OpMaintenanceStep:  by(itself(func(c fsm.MaintenanceStep) string { return c.Member })),
		fsm.OpPatchSchedule:    onlyBy(user()),
		fsm.OpWithhold:         onlyBy(user()),
		fsm.OpAllow:            onlyBy(user()),
		fsm.OpHostsLabel:       onlyBy(user()).upTo(outputLimit),
		fsm.OpTurnLease:        onlyBy(leader()),
		fsm.OpHostWait:         by(itself(func(c fsm.HostWait) string { return c.Member })),
		fsm.OpHostObserve:      onlyBy(itself(func(c fsm.HostObserve) string { return c.Member })).upTo(dataLimit),
		fsm.OpHostState:        onlyBy(itself(func(c fsm.HostState) string { return c.Member })),
		fsm.OpHostProof:        onlyBy(itself(func(c fsm.HostProof) string { return c.Member })).upTo(dataLimit),
		fsm.OpRunAmend:         by(user()).upTo(dataLimit),
		fsm.OpBlackoutPut:      onlyBy(user()).upTo(outputLimit),
		fsm.OpBlackoutDelete:   onlyBy(user()),
		fsm.OpAlertsPut:        onlyBy(user()).upTo(outputLimit),
		fsm.OpAlertsDelete:     onlyBy(user()),
		fsm.OpAlertsSeen:       onlyBy(leader()).upTo(outputLimit),
		fsm.OpRunApprove:       onlyBy(user()).upTo(dataLimit),
		fsm.OpRetentionSet:     onlyBy(user()),
		fsm.OpRunBake:          onlyBy(leader()).upTo(dataLimit),
		fsm.OpHostRepaired:     onlyBy(itself(func(c fsm.UpgradeMember) string { return c.Member })),
		fsm.OpPatchAttempt:     onlyBy(leader()),
	}
}

func ofJobs() map[fsm.Op]rule {
	return map[fsm.Op]rule{
		fsm.OpJobMake:          by(user()),
		fsm.OpJobTake:          onlyBy(leader()),
		fsm.OpJobProgress:      by(runner(func(c fsm.JobProgress) string { return c.ID })).upTo(dataLimit),
		fsm.OpJobEnd:           by(runner(func(c fsm.JobEnd) string { return c.ID })).upTo(outputLimit),
		fsm.OpJobWrite:         by(runner(func(c fsm.JobWrite) string { return c.ID })).upTo(dataLimit),
		fsm.OpJobTrigger:       by(user()),
		fsm.OpJobCancel:        by(user()),
		fsm.OpJobPace:          by(user()),
		fsm.OpJobMigrate:       by(everyMember()), // a user may request a pending migration
		fsm.OpOutagePlan:       onlyBy(leader()),
		fsm.OpOutageMove:       onlyBy(leader()),
		fsm.OpOutageReport:     onlyBy(itself(func(c fsm.OutageReport) string { return c.Member })).upTo(dataLimit),
		fsm.OpAttemptBegin:     onlyBy(leader()),
		fsm.OpAttemptSilence:   onlyBy(leader()),
		fsm.OpAttemptConfirm:   onlyBy(leader()),
		fsm.OpAttemptReport:    onlyBy(itself(func(c fsm.AttemptReport) string { return c.Member })).upTo(dataLimit),
		fsm.OpJobUndo:          onlyBy(leader()),
		fsm.OpUpgradeRemigrate: by(everyMember()).upTo(outputLimit), // a user may ask for the completion
	}
}
