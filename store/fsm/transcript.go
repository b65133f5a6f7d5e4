package fsm

import "github.com/theseusd/theseus/model"

// Line is a line that the transcript of an upgrade got, with what it is about.
type Line struct {
	Text    string `json:"text"`
	Upgrade string `json:"upgrade"`           // id
	Member  string `json:"member,omitempty"`  // id; "" when it is about the whole cluster
	Name    string `json:"name,omitempty"`    // of the member
	Step    string `json:"step"`              // the member's, or the phase of the upgrade
	From    string `json:"from"`              // version that the member, or the cluster, comes from
	To      string `json:"to"`                // version of the archive
	Attempt int    `json:"attempt,omitempty"` // of the member, in this run
	Reason  string `json:"reason,omitempty"`
	Failed  bool   `json:"failed"` // the member or the upgrade
}

// addLine adds a line of the transcript to what the command is answered with.
func (e entry) addLine(u model.Upgrade, member, text string) error {
	if text == "" || e.lines == nil {
		return nil
	}
	l := Line{Text: text, Upgrade: u.ID, Step: string(u.Phase), From: u.From, To: u.Archive.Version, Reason: u.Final, Failed: u.Phase == model.PhaseFailed}
	if p := u.Member(member); p != nil {
		m, _, err := get[model.Member](e.tx, bucketMembers, []byte(member))
		if err != nil {
			return err
		}
		l.Member, l.Name, l.Step, l.From = member, m.Name, string(p.Step), p.From
		l.Attempt, l.Reason, l.Failed = p.Attempt-p.Before, p.Reason, p.Step == model.StepFailed
	}
	*e.lines = append(*e.lines, l)
	return nil
}
