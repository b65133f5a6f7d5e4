package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// The types of command. This list is the protocol between versions, and only grows.
// docs/dev/protocol.md has the rules.
const (
	OpClusterInit   Op = "cluster.init"
	OpProbe         Op = "cluster.probe"
	OpMemberReport  Op = "member.report"
	OpMemberRemove  Op = "member.remove"
	OpTokenPut      Op = "token.put"
	OpTokenPrune    Op = "token.prune"
	OpProfileCreate Op = "profile.create"
	OpProfilePut    Op = "profile.put"
	OpProfileDelete Op = "profile.delete"
	OpParamSet      Op = "param.set"
	OpParamRemove   Op = "param.remove"
	OpParamsReplace Op = "params.replace"
	OpProfileChange Op = "profile.change"

	OpStageAnnounce Op = "stage.announce"
	OpStageAnswer   Op = "stage.answer"
	OpStageRenew    Op = "stage.renew"
	OpStageSeal     Op = "stage.seal"
	OpStageAttest   Op = "stage.attest"
	OpStageCommit   Op = "stage.commit"
	OpStageDrop     Op = "stage.drop"

	OpUpgradeStart    Op = "upgrade.start"
	OpUpgradeMove     Op = "upgrade.move"
	OpUpgradeChecked  Op = "upgrade.checked"
	OpUpgradeSkip     Op = "upgrade.skip"
	OpUpgradeBack     Op = "upgrade.back"
	OpUpgradeLate     Op = "upgrade.late"
	OpUpgradeVerified Op = "upgrade.verified"
	OpUpgradeElapsed  Op = "upgrade.elapsed"
	OpUpgradeStop     Op = "upgrade.stop"
	OpUpgradeComplete Op = "upgrade.complete"
	OpUpgradeClear    Op = "upgrade.clear"
	OpUpgradeSchedule Op = "upgrade.schedule"
	OpScheduleDue     Op = "schedule.due"
	OpUpgradeNote     Op = "upgrade.note"
	OpTurnGrant       Op = "turn.grant"
	OpTurnClaim       Op = "turn.claim"
	OpTurnStep        Op = "turn.step"
	OpTurnWithdraw    Op = "turn.withdraw"

	OpClusterLevel    Op = "cluster.level"
	OpClusterFloor    Op = "cluster.floor"
	OpUpgradeRun      Op = "upgrade.run"
	OpUpgradePause    Op = "upgrade.pause"
	OpUpgradeResume   Op = "upgrade.resume"
	OpUpgradeRollback Op = "upgrade.rollback"
	OpUpgradeRevert   Op = "upgrade.revert"
	OpUpgradeReverted Op = "upgrade.reverted"
	OpUpgradeCorrect  Op = "upgrade.correct"
	OpUpgradeProof    Op = "upgrade.proof"
	OpUpgradeWait     Op = "upgrade.wait"
	OpTurnBack        Op = "turn.back"
	OpCanaryWrite     Op = "canary.write"

	OpJobMake     Op = "job.make"
	OpJobTake     Op = "job.take"
	OpJobProgress Op = "job.progress"
	OpJobEnd      Op = "job.end"
	OpJobTrigger  Op = "job.trigger"
	OpJobCancel   Op = "job.cancel"

	OpBackupMade    Op = "backup.made"
	OpUpgradeBackup Op = "upgrade.backup"
	OpRestoreBegin  Op = "restore.begin"
	OpRestorePut    Op = "restore.put"
	OpRestoreCommit Op = "restore.commit"
	OpRestoreDrop   Op = "restore.drop"

	OpJobMigrate       Op = "job.migrate"
	OpJobPace          Op = "job.pace"
	OpJobWrite         Op = "job.write"
	OpUpgradeRemigrate Op = "upgrade.remigrate"
	OpParamsChange     Op = "params.change"
	OpStoreConvert     Op = "store.convert"

	OpUpgradeBegin Op = "upgrade.begin"
	OpUpgradeOrder Op = "upgrade.order"
	OpOrderDue     Op = "order.due"
	OpUpgradeSoak  Op = "upgrade.soak"
	OpUpgradeAbort Op = "upgrade.abort"

	OpRunStart Op = "run.start"
	OpRunOrder Op = "run.order"
	OpRunDue   Op = "run.due"

	OpJobUndo        Op = "job.undo"
	OpRollbackCancel Op = "rollback.cancel"

	OpUserCreate    Op = "user.create"
	OpUserRole      Op = "user.role"
	OpUserPassword  Op = "user.password"
	OpUserDelete    Op = "user.delete"
	OpTokenIssue    Op = "token.issue"
	OpTokenRevoke   Op = "token.revoke"
	OpKeysPut       Op = "keys.put"
	OpMemberEnrol   Op = "member.enrol"
	OpMemberRevoke  Op = "member.revoke"
	OpInviteMake    Op = "invite.make"
	OpInviteRevoke  Op = "invite.revoke"
	OpUpgradeUnfit  Op = "upgrade.unfit"
	OpRollbackBegin Op = "rollback.begin"
)

// op is one row of the table. It holds the cluster version and protocol level that allow the
// command (zero for the first release), its decoder, its handler, and a sample body.
type op struct {
	since  string
	level  int
	read   func(body json.RawMessage) (any, error)
	apply  func(e entry, body json.RawMessage) error
	sample any
}

// entry is a command's context: the transaction and the log position.
type entry struct {
	tx    *bolt.Tx
	index uint64
	op    Op
	at    string
	lines *[]Line         // transcript lines that the command adds
	users *bool           // see Answer
	feed  *FeedEntry      // collects the change feed; may be nil
	trial bool            // the transaction will be rolled back
	event model.LineEvent // the event for the command's transcript line

	rehearsal bool // nothing is added to the change feed
}

// with makes a row of the command table from a typed handler. The body is decoded strictly.
func with[B any](apply func(entry, B) error, sample B) op {
	read := func(raw json.RawMessage) (body B, err error) {
		if err := strictjson.Known(raw, &body); err != nil {
			return body, fmt.Errorf("read its body: %w", err)
		}
		return body, nil
	}
	return op{
		sample: sample,
		read:   func(raw json.RawMessage) (any, error) { return read(raw) },
		apply: func(e entry, raw json.RawMessage) error {
			body, err := read(raw)
			if err != nil {
				return err
			}
			return apply(e, body)
		},
	}
}

// from returns o restricted to a protocol level and later.
func (o op) from(level int) op {
	o.level = level
	return o
}

// ops returns the command table. It is a function so that the table need not be package state.
func ops() map[Op]op {
	table := map[Op]op{}
	for _, part := range []map[Op]op{clusterOps(), authorityOps(), userOps(), profileOps(), stageOps(), upgradeOps(), controlOps(), rollbackOps(), turnOps(), serviceOps(), hostOps(), estateOps(), impactOps(), noticeOps(), jobOps(), migrationOps(), attemptOps(), outageOps(), backupOps(), backupScheduleOps(), profileRestoreOps(), troubleOps(), restoreOps(), convertOps(), eventOps(), nextOps()} {
		maps.Copy(table, part)
	}
	maps.Copy(table, actOps(table))
	return table
}

// Table holds the handlers of every command that this build knows. It is immutable.
type Table struct{ rows map[Op]op }

// NewTable returns this build's table.
func NewTable() Table { return Table{rows: ops()} }

// Apply applies one log entry in tx. A refused command is reported in the Answer. An error is a
// fault: the entry is unreadable, or the disk failed. A chunk changes no record, since the log has
// already stored its payload.
func (t Table) Apply(tx *bolt.Tx, index uint64, data []byte) (Answer, error) {
	return t.apply(entry{tx: tx, index: index}, data)
}

// Try is like Apply for a transaction that will be rolled back, and stores no answer.
func (t Table) Try(tx *bolt.Tx, index uint64, data []byte) error {
	_, err := t.apply(entry{tx: tx, index: index, trial: true}, data)
	return err
}

// apply is Apply for an entry whose time is not set yet.
func (t Table) apply(e entry, data []byte) (Answer, error) {
	if IsChunk(data) {
		return Answer{Index: e.index}, nil
	}
	c, err := decodeCommand(data)
	if err != nil {
		return Answer{}, err
	}
	row, known := t.rows[c.Op]
	if !known {
		return Answer{}, fmt.Errorf("this version does not know the command %q", c.Op)
	}
	if a, again := answered(e.tx, c.ID); again {
		return a, nil
	}
	var lines []Line
	a := Answer{Index: e.index}
	e.op = c.Op
	e.at, e.lines, e.users = c.At, &lines, &a.Users
	if !e.rehearsal {
		e.feed = &FeedEntry{Index: e.index}
	}
	err = row.apply(e, c.Body)
	word, ok := code(err)
	if !ok {
		return Answer{}, fmt.Errorf("apply %s: %w", c.Op, err)
	}
	if a.Code = word; word == "" {
		a.Lines = lines
	}
	if e.feed != nil {
		if err := e.publish(a.Lines); err != nil {
			return Answer{}, err
		}
	}
	if e.trial {
		return a, nil
	}
	return a, remember(e.tx, c.ID, a)
}

// Samples returns one command of every type, sorted by name. A trial run uses them to test that a
// version can apply anything in the log.
func (t Table) Samples() []Command {
	var all []Command
	for name, row := range t.rows {
		all = append(all, New(name, row.sample))
	}
	slices.SortFunc(all, func(a, b Command) int { return cmp.Compare(a.Op, b.Op) })
	return all
}

// Samples returns one command of every type that the cluster allows, sorted by name.
func Samples(cluster model.Cluster) []Command {
	return slices.DeleteFunc(NewTable().Samples(), func(c Command) bool { return Gate(c.Op, cluster) != nil })
}
