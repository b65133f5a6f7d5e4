package fsm

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// Line is a new line of an upgrade's transcript, with its context.
type Line struct {
	Text    string `json:"text"`
	Upgrade string `json:"upgrade"`           // the upgrade's ID
	Member  string `json:"member,omitempty"`  // member ID; "" if the line is about the whole cluster
	Name    string `json:"name,omitempty"`    // of the member
	Step    string `json:"step"`              // the member's step, or the upgrade's phase
	From    string `json:"from"`              // the member's or cluster's previous version
	To      string `json:"to"`                // the package's version
	Attempt int    `json:"attempt,omitempty"` // the member's attempt in this run
	Reason  string `json:"reason,omitempty"`
	Failed  bool   `json:"failed"`            // the member or the upgrade has failed
	Service string `json:"service,omitempty"` // the service of the member's row, or else the package's name; "" for theseusd
}

// addLine adds a transcript line to the command's answer.
func (e entry) addLine(u model.Upgrade, member, text string) error {
	if text == "" || e.lines == nil {
		return nil
	}
	l := Line{Text: text, Upgrade: u.ID, Step: string(u.Phase), From: u.From, To: u.Archive.Version, Reason: u.Final, Failed: u.Phase == model.PhaseFailed, Service: u.Archive.Service}
	if p := u.Member(member); p != nil {
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
		if err != nil {
			return err
		}
		l.Member, l.Name, l.Step, l.From = member, m.Name, string(p.Step), p.From
		l.Service = p.Service
		l.Attempt, l.Reason, l.Failed = p.Attempt-p.Before, p.Reason, p.Step == model.StepFailed
	}
	*e.lines = append(*e.lines, l)
	return nil
}

// OpUpgradeEvent adds a transcript line about one member, tagged with an event type.
const OpUpgradeEvent Op = "upgrade.event"

// UpgradeEvent is a note from a member or, if Leader is set, a leadership transfer.
type UpgradeEvent struct {
	ID     string `json:"id"`
	Member string `json:"member"`           // id
	Leader string `json:"leader,omitempty"` // name of the new leader
	Took   string `json:"took,omitempty"`
	Note   string `json:"note"`
	// Refusal is why a scheduled start was refused. Member is then empty.
	Refusal string `json:"refusal,omitempty" level:"8"`
}

// Command returns the event as a command for a cluster. Below protocol level 7 it is a plain note without an
// event type.
func (c UpgradeEvent) Command(cluster model.Cluster) (Op, any) {
	if Gate(OpUpgradeEvent, cluster) != nil {
		return OpUpgradeNote, UpgradeRef{ID: c.ID, Note: c.Note}
	}
	return OpUpgradeEvent, c
}

func noteEvent(e entry, c UpgradeEvent) error {
	if c.Leader != "" {
		e.event = model.LineEvent{Kind: model.LineHandOver, Leader: c.Leader, Took: c.Took}
	}
	return changeUpgradeOf(e, c.ID, c.Member, c.Note, func(u *model.Upgrade) error {
		if s := u.ScheduleState; s != nil && c.Refusal != "" {
			setScheduleIssues(u, append(slices.Clone(s.Issues), c.Refusal)...)
		}
		return nil
	})
}

// about returns e with an explicit line kind, for commands whose kind cannot be derived from the change to
// the record.
func (e entry) about(kind model.LineKind) entry {
	e.event.Kind = kind
	return e
}

// position is the state of an upgrade and one of its members.
type position struct {
	phase model.Phase
	step  model.Step
}

func positionOf(u *model.Upgrade, member string) position {
	at := position{phase: u.Phase}
	if p := u.Member(member); p != nil {
		at.step = p.Step
	}
	return at
}

// transcriptKept bounds the transcript: its oldest lines go first.
const transcriptKept = 1000

// appendLine adds a line to u's transcript. before is u's state before the command.
func (e entry) appendLine(u *model.Upgrade, before position, member, note string) error {
	if note == "" {
		return nil
	}
	u.Transcript = append(u.Transcript, e.at+" "+note)
	u.Transcript = u.Transcript[max(0, len(u.Transcript)-transcriptKept):]
	b, err := behaviourIn(e.tx)
	if err != nil || !b.typedLines {
		return err
	}
	event, now := e.event, positionOf(u, member)
	switch {
	case event.Kind != "":
	case now.step != before.step:
		event.Kind = model.LineStep
	case now.phase != before.phase:
		event.Kind, event.Phase = model.LinePhase, now.phase
	default:
		event.Kind = model.LineNote
	}
	if event.Kind == model.LineStep {
		event.Step = now.step
	}
	if u.KeepsResult() {
		event.Role = roleOf(e.op, u, u.Member(member), event, note)
	}
	if member != "" {
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
		if err != nil {
			return err
		}
		event.Member, event.Service = m.Name, u.Pass
	}
	u.Events = append(u.Events, event)
	u.Events = u.Events[max(0, len(u.Events)-transcriptKept):]
	return nil
}
