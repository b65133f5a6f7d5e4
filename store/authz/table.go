package authz

import (
	"cmp"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store/fsm"
)

// Proposer is the member that proposes a command.
type Proposer struct {
	ID    string
	Name  string // not needed for the leader
	Leads bool
}

// proposal is a command that a member proposes.
type proposal struct {
	by     Proposer
	op     fsm.Op
	body   json.RawMessage
	byUser bool // the command is wrapped in an audit entry that names a user
	now    time.Time
	on     *fsm.View
}

// RefusedError says why a member may not propose a command.
type RefusedError struct {
	Command fsm.Op // "" for a chunk of a package
	Reason  string
}

func (e *RefusedError) Error() string {
	return cmp.Or(string(e.Command), "a chunk of an archive") + ": " + e.Reason
}

// Table decides which member may propose which command. It is immutable.
type Table struct{ rules map[fsm.Op]rule }

// NewTable returns this build's table.
func NewTable() Table { return Table{rules: rules()} }

// Admit returns the entry to append to the log, or a RefusedError. The entry must have passed fsm.Table.Gate.
// The parameter on holds the leader's records, and now is the leader's time. Admit corrects the timestamp if
// the member's clock is wrong. In an audit entry, it also rewrites the description and the member's name.
func (t Table) Admit(by Proposer, data []byte, now time.Time, on *fsm.View) ([]byte, error) {
	if fsm.IsChunk(data) {
		return data, checkChunk(by, data, on)
	}
	var c fsm.Command
	if err := json.Unmarshal(data, &c); err != nil {
		return nil, fmt.Errorf("read a proposal: %w", err)
	}
	one := proposal{by: by, op: c.Op, body: c.Body, now: now, on: on}
	moved := fixTimestamp(&c, now)
	if c.Op != fsm.OpAct && c.Op != fsm.OpAudit {
		if err := t.check(one); err != nil || !moved {
			return data, err
		}
		return c.Encode(), nil
	}
	var a fsm.Audit // decodes both an fsm.Audit and an fsm.Act, whose fields are a subset
	if err := json.Unmarshal(c.Body, &a); err != nil {
		return nil, fmt.Errorf("read an audit record: %w", err)
	}
	if n := len(a.By) + len(a.From); a.By == "" || n > nameLimit {
		return nil, &RefusedError{Command: c.Op, Reason: fmt.Sprintf("its user is missing, or its user and address are too long (%d bytes together; the limit is %d)", n, nameLimit)}
	}
	if _, err := confirm.Parse(a.Confirmed); a.Confirmed != "" && err != nil {
		return nil, &RefusedError{Command: c.Op, Reason: "its confirmed state cannot be read"}
	}
	if one.op, one.body, one.byUser = a.Op, a.Body, true; a.Op != "" {
		if err := t.check(one); err != nil {
			return nil, err
		}
	}
	if by.Leads && !moved {
		return data, nil
	}
	return rewriteAct(c, a, by), nil
}

// check returns a RefusedError unless the command's rule allows this proposer and this body.
func (t Table) check(c proposal) error {
	refuse := func(format string, args ...any) error {
		return &RefusedError{Command: c.op, Reason: fmt.Sprintf(format, args...)}
	}
	r, known := t.rules[c.op]
	if !known {
		return refuse("it has no authorization rule")
	}
	if len(c.body) > r.size && !c.by.Leads {
		return refuse("it has %d bytes, and the limit is %d", len(c.body), r.size)
	}
	allowed, err := r.allows(c)
	if err != nil {
		return err
	}
	if !allowed {
		return refuse("%s", r.allowedText())
	}
	if r.also != nil {
		if err := r.also(c); err != nil {
			return refuse("%v", err)
		}
	}
	return nil
}

func (r rule) allows(c proposal) (bool, error) {
	for _, w := range r.allowed {
		if is, err := w.is(c); is || err != nil {
			return is, err
		}
	}
	return false, nil
}

// allowedText lists the allowed proposers for an error message.
func (r rule) allowedText() string {
	var names []string
	for _, w := range r.allowed {
		names = append(names, w.name)
	}
	if len(names) == 0 {
		return "no member may propose it"
	}
	return "only " + strings.Join(names, " or ") + " may propose it"
}

// fixTimestamp sets the command's time to now if it is far off, and reports whether it did.
func fixTimestamp(c *fsm.Command, now time.Time) bool {
	at, err := time.Parse(time.RFC3339, c.At)
	if err == nil && at.Sub(now).Abs() <= maxClockSkew {
		return false
	}
	c.At = model.Stamp(now)
	return true
}

// rewriteAct rebuilds an audit entry with a description and member name that the leader determines, because
// the proposer could have forged them. The leader cannot verify the user's name.
func rewriteAct(c fsm.Command, a fsm.Audit, by Proposer) []byte {
	if by.Name != "" { // the member's name is known
		a.Through = by.Name
	}
	level := fsm.FirstLevel
	if c.Op == fsm.OpAudit {
		level = fsm.Level
	}
	act := fsm.NewAudit(level, model.Act{Actor: a.Actor, Class: a.Class, What: a.What, Sum: a.Sum})
	if a.Op != "" {
		act = fsm.Command{Op: a.Op, Body: a.Body}.GivenBy(a.Actor, level)
	}
	if shown, err := confirm.Parse(a.Confirmed); err == nil {
		act = act.BoundTo(shown)
	}
	act.ID, act.At = c.ID, c.At
	return act.Encode()
}

// checkChunk refuses chunks that are not part of the package being staged, or whose upload another member is
// receiving. Every member stores chunks on disk, so arbitrary chunks could fill the members' disks.
func checkChunk(by Proposer, data []byte, on *fsm.View) error {
	c, err := fsm.DecodeChunk(data)
	if err != nil {
		return err
	}
	s, err := on.Staging()
	if err != nil && !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	switch first := int64(c.Number) * fsm.ChunkSize; {
	case s == nil || s.Archive.Digest != hex.EncodeToString(c.Digest[:]):
		return &RefusedError{Reason: "the archive is not being staged: the staging was dropped, or replaced by another one"}
	case s.Receiver != by.ID:
		return &RefusedError{Reason: "only the member that receives the upload may propose it"}
	case first+int64(len(c.Payload)) > s.Archive.Size || len(c.Payload) < fsm.ChunkSize && first+int64(len(c.Payload)) != s.Archive.Size:
		return &RefusedError{Reason: fmt.Sprintf("chunk %d (%d bytes) does not fit an archive of %d bytes", c.Number, len(c.Payload), s.Archive.Size)}
	}
	return nil
}
