package authz

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/internal/legacy"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// who is one answer to the question who may propose a command.
type who struct {
	name string // as in "only NAME may propose it"
	is   func(claim) (bool, error)
}

func everyMember() who {
	return who{"a member", func(claim) (bool, error) { return true, nil }}
}

func leader() who {
	return who{"the leader", func(c claim) (bool, error) { return c.by.Leads, nil }}
}

// user is somebody who has logged in at the member. The act that the command is in names them.
func user() who {
	return who{"a user, in an act", func(c claim) (bool, error) { return c.given, nil }}
}

// itself is the member that a command is about.
func itself[B any](member func(B) string) who {
	return who{"the member that it is about", about(func(c claim, body B) (bool, error) {
		return member(body) == c.by.ID, nil
	})}
}

// about is a question whose answer depends on what a command says.
func about[B any](is func(claim, B) (bool, error)) func(claim) (bool, error) {
	return func(c claim) (bool, error) {
		var body B
		if err := json.Unmarshal(c.body, &body); err != nil {
			return false, fmt.Errorf("read its body: %w", err)
		}
		return is(c, body)
	}
}

// runner is the member that runs a job, as is on record.
func runner[B any](job func(B) string) who {
	return who{"the member that runs the job", about(func(c claim, body B) (bool, error) {
		j, err := c.on.Job(job(body))
		if errors.Is(err, fsm.ErrNotFound) {
			return true, nil // it is over, and forgotten: the command has no effect
		}
		return j.Runner == c.by.ID, err
	})}
}

// recipient is a user who hands in an archive at this very member.
func recipient() who {
	return who{"the member that receives the upload, for a user", about(func(c claim, body fsm.StageAnnounce) (bool, error) {
		return c.given && body.Staging.Receiver == c.by.ID, nil
	})}
}

// receiver is the member that receives the upload of a staging.
func receiver() who {
	return who{"the member that receives the upload", about(func(c claim, body fsm.StageRef) (bool, error) {
		s, err := c.on.Staging()
		return s == nil || s.ID != body.ID || s.Receiver == c.by.ID, err // without the staging there is nothing to change
	})}
}

// holder is the member whose turn it is.
func holder() who {
	return who{"the member whose turn it is", about(func(c claim, body fsm.UpgradeWait) (bool, error) {
		current, err := c.on.Upgrade()
		if err != nil {
			return false, err
		}
		if current == nil || current.ID != body.ID {
			current, err = c.on.Release()
		}
		return current != nil && current.ID == body.ID && current.Turn != nil && current.Turn.Member == c.by.ID, err
	})}
}

// author is the member that a note is about, while the cluster cannot read upgrade.event.
func author() who {
	return who{"the member that it is about, below protocol level 7", about(func(c claim, body fsm.UpgradeRef) (bool, error) {
		r, err := c.on.Recorded("")
		return fsm.Gate(fsm.OpUpgradeEvent, model.Cluster{Level: r.Level}) != nil && legacy.IsAbout(body.Note, c.by.Name), err
	})}
}

// host is a member at which somebody has used a join token who is no other member: that one
// has its own key.
func host() who {
	return who{"the member that was shown a join token, for whom the cluster does not know by another key", about(func(c claim, body fsm.MemberEnrol) (bool, error) {
		if !c.given || body.Enrolment.Token == "" {
			return false, nil
		}
		known, err := c.on.Enrolment(body.Enrolment.ID)
		if !errors.Is(err, fsm.ErrNotFound) {
			return known.Key == body.Enrolment.Key, err
		}
		if _, err = c.on.Member(body.Enrolment.ID); errors.Is(err, fsm.ErrNotFound) {
			return true, nil
		}
		return false, err
	})}
}
