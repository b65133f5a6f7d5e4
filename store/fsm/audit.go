package fsm

import (
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// An act wraps a user's command together with the audit line that names the user. Both are applied, or
// neither.
const (
	OpAudit Op = "audit"
	OpAct   Op = "act" // an audit line outside the hash chains, written by members at an earlier protocol level and by repairs
)

// Audit is the body of OpAudit. Without a wrapped command it only adds the audit line. The proposer chooses
// the line's class, so different versions may choose differently; classIn overrides the class for an
// admin's password change.
type Audit struct {
	model.Actor
	Class model.AuditClass `json:"class"`
	What  string           `json:"what"`
	Sum   *model.Sum       `json:"sum,omitempty"`
	Op    Op               `json:"op,omitempty"` // one of audited
	Body  json.RawMessage  `json:"body,omitempty"`
	// Confirmed is the state that the user saw; see package confirm. In another state the answer is ErrChanged.
	Confirmed string `json:"confirmed,omitempty" level:"13"`
}

func (c Audit) carried() (Op, json.RawMessage, error) { return carriedBy(c.Op, c.Body) }

// classIn returns the audit line's class. An admin's password change goes into the admin class, so that other
// users' password changes cannot evict it.
func (c Audit) classIn(tx *bolt.Tx) (model.AuditClass, error) {
	if c.Class != model.AuditPassword {
		return c.Class, nil
	}
	u, _, err := get[model.User](tx, bucketUsers, []byte(c.By))
	if u.Role == model.AdminRole {
		return model.AuditAdmin, err
	}
	return c.Class, err
}

// Act is the body of OpAct.
type Act struct {
	model.Actor
	What string          `json:"what"`
	Op   Op              `json:"op"` // one of audited
	Body json.RawMessage `json:"body"`
}

func (c Act) carried() (Op, json.RawMessage, error) { return carriedBy(c.Op, c.Body) }

func carriedBy(name Op, body json.RawMessage) (Op, json.RawMessage, error) {
	if _, some := audited()[name]; !some && name != "" {
		return "", nil, notOfOperator(name)
	}
	return name, body, nil
}

func notOfOperator(name Op) error {
	return fmt.Errorf("this version does not know that an operator may give the command %q", name)
}

// NewAudit returns a command that only adds an audit line, in the form for the given protocol level.
func NewAudit(level int, a model.Act) Command {
	if behaviourAt(level).chainsAudit {
		return New(OpAudit, Audit{Actor: a.Actor, Class: a.Class, What: shortened(a.What), Sum: a.Sum})
	}
	return New(OpAct, Act{Actor: a.Actor, What: shortened(a.What)})
}

// auditTextLimit caps the bytes of an audit line's text, which may quote a request.
const auditTextLimit = 4096

func shortened(what string) string {
	if len(what) <= auditTextLimit {
		return what
	}
	return strings.ToValidUTF8(what[:auditTextLimit], "") + " ..."
}

// GivenBy wraps c in an act by a, keeping its ID and time, in the form for the given protocol level. A
// command that is not audited is returned unchanged.
func (c Command) GivenBy(a model.Actor, level int) Command {
	d, some := audited()[c.Op]
	if !some {
		return c
	}
	what := shortened(cmp.Or(d.words(c.Body), string(c.Op)))
	op, body := OpAct, any(Act{Actor: a, What: what, Op: c.Op, Body: c.Body})
	if behaviourAt(level).chainsAudit {
		op, body = OpAudit, Audit{Actor: a, Class: d.classFor(a, c.Body), What: what, Op: c.Op, Body: c.Body}
	}
	given := New(op, body)
	given.ID, given.At = c.ID, c.At
	return given
}

// Skipped returns the replacement for a log entry that no member can apply and an operator has decided to
// skip. It is a bare audit line, which every version can read. It is identical on every member, because all
// arguments come from the entry: at is the time of its proposal.
func Skipped(index uint64, digest string, at time.Time) Command {
	c := New(OpAct, Act{Actor: model.Actor{By: "theseusd repair"}, What: skippedText(index, digest)})
	c.ID, c.At = fmt.Sprintf("skipped-%d-%s", index, digest), at.UTC().Truncate(time.Second).Format(time.RFC3339)
	return c
}

// skippedText returns the audit text for a skipped entry. Members search the records for it, so it must
// not change.
func skippedText(index uint64, digest string) string {
	return fmt.Sprintf("skipped log entry %d (sha256:%s)", index, digest)
}

// IsSkipped reports whether the entry with that index and digest is recorded as skipped. acts is the audit
// trail up to its index, newest first.
func IsSkipped(acts []model.Act, index uint64, digest string) bool {
	return len(acts) > 0 && acts[0].Index == index && acts[0].What == skippedText(index, digest)
}

// actOps returns the table rows for audited commands. table holds the commands that an act can wrap.
func actOps(table map[Op]op) map[Op]op {
	all := audited()
	inner := func(e entry, name Op, body json.RawMessage) error {
		if _, some := all[name]; !some && name != "" {
			return notOfOperator(name)
		}
		if name == "" {
			return nil
		}
		return table[name].apply(e, body)
	}
	return map[Op]op{
		OpAct: with(func(e entry, c Act) error {
			e.setActor(c.Actor)
			if err := inner(e, c.Op, c.Body); err != nil {
				return err
			}
			return addAct(e, all[c.Op].kind(), model.Act{Index: e.index, At: e.at, Actor: c.Actor, What: c.What})
		}, Act{What: "sample"}),
		OpAudit: with(func(e entry, c Audit) error {
			e.setActor(c.Actor)
			class, err := c.classIn(e.tx)
			if err == nil {
				err = mayChain(e.tx, class)
			}
			if err == nil {
				err = checkConfirmed(e, c.Confirmed)
			}
			if err == nil {
				err = inner(e, c.Op, c.Body)
			}
			if err != nil {
				return err
			}
			return chainAct(e, model.Act{Index: e.index, At: e.at, Actor: c.Actor, What: c.What, Sum: c.Sum, Class: class})
		}, Audit{Class: "sample", What: "sample"}).from(6),
	}
}

// setActor records the command's actor in the change feed.
func (e entry) setActor(a model.Actor) {
	if e.feed != nil {
		e.feed.By = a.By
	}
}

// auditedOp describes how a user's command appears in the audit trail.
type auditedOp struct {
	class model.AuditClass
	words func(json.RawMessage) string
	own   model.AuditClass             // the class when users change their own login
	other model.AuditClass             // the class when they change another user's login; default: class
	whose func(json.RawMessage) string // returns the user whose login it changes; may be nil
}

// withOwnClass returns d with a separate class for users who change their own login.
func withOwnClass[B any](own model.AuditClass, d auditedOp, user func(B) string) auditedOp {
	d.own, d.whose = own, describer(user)
	return d
}

// withOtherClass returns d with a separate class for admins who change another user's login.
func withOtherClass[B any](other model.AuditClass, d auditedOp, user func(B) string) auditedOp {
	d.other = other
	return withOwnClass(d.class, d, user)
}

func (d auditedOp) classFor(a model.Actor, body json.RawMessage) model.AuditClass {
	if d.whose != nil && d.whose(body) == a.By {
		return d.own
	}
	return cmp.Or(d.other, d.class)
}

// kind returns the key prefix for an unchained act.
func (d auditedOp) kind() byte {
	if d.class == model.AuditData || d.class == model.AuditLogin {
		return actOnData
	}
	return actOnCluster
}

// audited returns the table of audited commands. It is built once, since every write reads it several times.
// The texts omit param values, which may be secret.
var audited = sync.OnceValue(func() map[Op]auditedOp {
	return map[Op]auditedOp{
		OpProfileCreate: in(model.AuditData, func(c ProfileCreate) string { return "created profile " + c.Profile.Name }),
		OpProfilePut:    in(model.AuditData, func(c ProfilePut) string { return "replaced profile " + c.Profile.Name }),
		OpProfileChange: in(model.AuditData, func(c ProfileChange) string { return "changed profile " + c.Profile.Name }),
		OpProfileDelete: in(model.AuditData, func(c ProfileDelete) string { return "deleted profile " + c.Name }),
		OpParamSet:      in(model.AuditData, func(c ParamSet) string { return fmt.Sprintf("set param %s of profile %s", c.Key, c.Profile) }),
		OpParamRemove:   in(model.AuditData, func(c ParamRemove) string { return fmt.Sprintf("removed param %s of profile %s", c.Key, c.Profile) }),
		OpParamsReplace: in(model.AuditData, func(c ParamsReplace) string { return "replaced the params of profile " + c.Profile }),
		OpParamsChange:  in(model.AuditData, wordsOfChanges),
		OpEventPost:     in(model.AuditData, func(c EventPost) string { return fmt.Sprintf("posted the event %s.%s.%s", c.Type, c.Action, c.Key) }),
		OpTokenPut:      in(model.AuditLogin, wordsOfToken),
		OpTokenIssue:    withOtherClass(model.AuditAdmin, in(model.AuditLogin, wordsOfIssue), TokenIssue.user),

		OpUserCreate: in(model.AuditAdmin, func(c UserCreate) string {
			return fmt.Sprintf("created user %s with the role %s", c.User.Name, c.User.Role)
		}),
		OpUserRole:     in(model.AuditAdmin, func(c UserRole) string { return fmt.Sprintf("gave user %s the role %s", c.Name, c.Role) }),
		OpUserPassword: withOwnClass(model.AuditPassword, in(model.AuditAdmin, func(c UserPassword) string { return "changed the password of user " + c.Name }), func(c UserPassword) string { return c.Name }),
		OpUserDelete:   in(model.AuditAdmin, func(c UserDelete) string { return "deleted user " + c.Name }),
		OpTokenRevoke:  withOwnClass(model.AuditLogin, in(model.AuditAdmin, func(c TokenRevoke) string { return fmt.Sprintf("revoked token %s of user %s", c.ID, c.User) }), func(c TokenRevoke) string { return c.User }),
		OpKeysPut: in(model.AuditAdmin, func(c KeysPut) string {
			return "installed a list of trusted keys (sha256:" + EntryDigest([]byte(c.List.List)) + ")"
		}),

		OpReceiverPut:    in(model.AuditAdmin, func(c ReceiverPut) string { return "set the receiver " + c.Receiver.Name + " of notifications" }),
		OpReceiverDelete: in(model.AuditAdmin, func(c ReceiverDelete) string { return "deleted the receiver " + c.Name + " of notifications" }),

		OpMemberEnrol:     in(model.AuditJoin, wordsOfEnrolment),
		OpInviteMake:      in(model.AuditAdmin, wordsOfInvite),
		OpInviteRevoke:    in(model.AuditAdmin, func(c InviteRevoke) string { return "revoked join token " + model.JoinToken{Hash: c.Hash}.Name() }),
		OpStageAnnounce:   in(model.AuditUpgrade, func(c StageAnnounce) string { return "handed in " + wordsOfArchive(c.Staging.Archive) }),
		OpStageDrop:       in(model.AuditUpgrade, func(StageRef) string { return "dropped the archive that was being staged" }),
		OpUpgradeStart:    in(model.AuditUpgrade, func(c UpgradeStart) string { return c.Note }),
		OpUpgradeRun:      in(model.AuditUpgrade, func(c UpgradeStart) string { return c.Note }),
		OpUpgradeBegin:    in(model.AuditUpgrade, func(c UpgradeStart) string { return c.Note }),
		OpRunStart:        in(model.AuditUpgrade, func(c UpgradeStart) string { return c.Note }),
		OpUpgradeSchedule: in(model.AuditUpgrade, func(c UpgradeSchedule) string { return c.Note }),
		OpUpgradeOrder:    in(model.AuditUpgrade, func(c UpgradeSchedule) string { return c.Note }),
		OpRunOrder:        in(model.AuditUpgrade, func(c UpgradeSchedule) string { return c.Note }),
		OpUpgradePause:    in(model.AuditUpgrade, func(c UpgradePause) string { return c.Note }),
		OpUpgradeResume:   in(model.AuditUpgrade, func(c UpgradeResume) string { return c.Note }),
		OpUpgradeRollback: in(model.AuditUpgrade, func(c UpgradeRollback) string { return c.Note }),
		OpRollbackCancel:  in(model.AuditUpgrade, func(c UpgradeRef) string { return c.Note }),
		OpUpgradeStop:     in(model.AuditUpgrade, func(c UpgradeRef) string { return c.Note }),
		OpUpgradeAbort:    in(model.AuditUpgrade, func(c UpgradeAbort) string { return c.Note }),
		OpUpgradeComplete: in(model.AuditUpgrade, func(c UpgradeComplete) string { return c.Note }),
		OpUpgradeClear:    in(model.AuditUpgrade, func(c UpgradeRef) string { return c.Note }),
		OpUpgradeApprove:  in(model.AuditUpgrade, func(c UpgradeApprove) string { return c.Note }),
		OpServiceRestart:  in(model.AuditUpgrade, func(c ServiceRestart) string { return c.Note }),
		OpServiceReturn:   in(model.AuditUpgrade, func(c ServiceRestart) string { return c.Note }),
		OpJobMake:         in(model.AuditWork, func(c JobMake) string { return fmt.Sprintf("made job %s (%s)", c.Action, c.ID) }),
		OpJobTrigger:      in(model.AuditWork, wordsOfJob),
		OpJobCancel:       in(model.AuditWork, wordsOfJob),
		OpJobPace:         in(model.AuditWork, func(c JobPace) string { return fmt.Sprintf("job %s: %s", c.ID, c.Note) }),
		OpBackupMade:      in(model.AuditWork, func(c BackupMade) string { return "made backup " + c.Backup.Name }),
		OpRestoreCommit:   in(model.AuditAdmin, func(c RestoreCommit) string { return fmt.Sprintf("restored a backup of %d records", c.Records) }),
		OpRestoreDismiss:  in(model.AuditAdmin, func(RestoreDismiss) string { return "dismissed the gaps of the restore" }),

		OpHostsStart:       in(model.AuditUpgrade, func(c HostsStart) string { return c.Note }),
		OpWithhold:         in(model.AuditUpgrade, func(c model.Withheld) string { return "withheld " + c.String() + ": " + c.Reason }),
		OpRunAmend:         in(model.AuditUpgrade, func(c RunAmend) string { return "run " + c.ID + ": " + c.Note }),
		OpAllow:            in(model.AuditUpgrade, Allow.describe),
		OpHostsLabel:       in(model.AuditUpgrade, func(c HostsLabel) string { return c.Note }),
		OpHostGiveUp:       in(model.AuditUpgrade, func(c HostRef) string { return c.Note }),
		OpMaintenanceEnter: in(model.AuditUpgrade, func(c MaintenanceEnter) string { return c.Note }),
		OpMaintenanceExit:  in(model.AuditUpgrade, func(c MaintenanceExit) string { return c.Note }),
		OpPatchSchedule:    in(model.AuditUpgrade, describePatchSchedule),

		OpBlackoutPut:    in(model.AuditUpgrade, BlackoutPut.describe),
		OpBlackoutDelete: in(model.AuditUpgrade, func(c HoldRef) string { return "removed the blackout " + c.Name }),
		OpRunApprove:     in(model.AuditUpgrade, func(c RunApprove) string { return "run " + c.Approval.Run + ": " + c.Note }),
		OpAlertsPut:      in(model.AuditAdmin, AlertsPut.describe),
		OpAlertsDelete:   in(model.AuditAdmin, func(c HoldRef) string { return "removed the alerts " + c.Name }),

		OpRetentionSet:     in(model.AuditAdmin, describeRetention),
		OpBackupSchedule:   in(model.AuditAdmin, wordsOfBackupSchedule),
		OpBackupUnschedule: in(model.AuditAdmin, func(BackupUnschedule) string { return "removed the backup schedule" }),
		OpProfilesRestore:  in(model.AuditAdmin, wordsOfProfilesRestore),
	}
})

func in[B any](class model.AuditClass, say func(B) string) auditedOp {
	return auditedOp{class: class, words: describer(say)}
}

// describer adapts a function that describes a typed command body. An undecodable body is refused later, when
// it is applied.
func describer[B any](say func(B) string) func(json.RawMessage) string {
	return func(raw json.RawMessage) string {
		var body B
		if err := strictjson.Known(raw, &body); err != nil {
			return "gave a command that cannot be read"
		}
		return say(body)
	}
}

func wordsOfChanges(c ParamsChange) string {
	profiles := map[string]bool{}
	for _, one := range c.Changes {
		profiles[one.Profile] = true
	}
	return fmt.Sprintf("changed %d params of %d profiles", len(c.Changes), len(profiles))
}

func wordsOfToken(c TokenPut) string {
	if c.Token.Join {
		return "made a join token, good until " + c.Token.Expires
	}
	return fmt.Sprintf("got a token for %s, good until %s", c.Token.User, c.Token.Expires)
}

func wordsOfEnrolment(c MemberEnrol) string {
	token := model.JoinToken{Hash: c.Enrolment.Token}.Name()
	return fmt.Sprintf("enrolled %s (%s) at %s with join token %s", c.Enrolment.Name, c.Enrolment.ID, c.Enrolment.Raft, token)
}

func wordsOfInvite(c InviteMake) string {
	return fmt.Sprintf("made a join token (%s) for %d members, good until %s", c.Token.Name(), c.Token.Uses, c.Token.Expires)
}

func wordsOfArchive(a model.Archive) string {
	return fmt.Sprintf("%s (sha256:%s)", a.Title(), a.Digest)
}

func wordsOfJob(c JobAsk) string { return fmt.Sprintf("job %s: %s", c.ID, c.Note) }
