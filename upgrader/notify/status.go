package notify

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// issueThreshold is how long a message may be pending before that is reported as an issue.
const issueThreshold = 10 * time.Minute

// Receivers returns all receivers with their delivery status.
func (s *Sender) Receivers() ([]model.ReceiverStatus, error) { return receivers(s.Records) }

func receivers(records ledger.Records) (all []model.ReceiverStatus, err error) {
	all = []model.ReceiverStatus{}
	err = records.View(func(v *fsm.View) error {
		box, err := fsm.Past{View: v}.Outbox()
		for _, r := range box.Receivers {
			all = append(all, statusOf(box, r))
		}
		return err
	})
	return all, err
}

func statusOf(box fsm.OutboxRecord, r model.Receiver) model.ReceiverStatus {
	s := model.ReceiverStatus{Name: r.Name, Place: ReceiverPlace(r), Events: append([]string{}, r.Events...), Signed: r.Secret != ""}
	over := "" // why the last finished message was given up, if it was
	for _, n := range box.Notices {
		for _, d := range n.Deliveries {
			switch {
			case d.To != r.Name:
			case !d.Over:
				if s.Waiting++; s.Waiting == 1 {
					s.Since, s.Attempts, s.Error = n.At, d.Attempts, d.Error
				}
			case d.Error != "":
				s.GivenUp++
				over = "given up: " + d.Error
			default:
				s.Received, over = d.At, ""
			}
		}
	}
	if s.Waiting == 0 {
		s.Error = over
	}
	return s
}

// Issues describes the receivers that have long been unreachable, or that missed the last message.
func Issues(records ledger.Records) (issues []string, err error) {
	all, err := receivers(records)
	for _, r := range all {
		if text := issueOf(r, time.Now()); text != "" {
			issues = append(issues, text)
		}
	}
	return issues, err
}

func issueOf(r model.ReceiverStatus, now time.Time) string {
	made := timetext.Stored(r.Since)
	messages := "1 message"
	if r.Waiting != 1 {
		messages = fmt.Sprintf("%d messages", r.Waiting)
	}
	switch {
	case r.Error == "":
		return ""
	case r.Waiting == 0:
		return fmt.Sprintf("notifications: %s did not get the last message, which was %s; `theseus notify test %s` tests the receiver", r.Name, r.Error, r.Name)
	case !made.IsZero() && now.Sub(made) > issueThreshold:
		return fmt.Sprintf("notifications: %s has not received %s since %s: %s; `theseus notify test %s` tests the receiver", r.Name, messages, r.Since, r.Error, r.Name)
	}
	return ""
}
