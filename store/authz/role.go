package authz

import (
	"encoding/json"
	"errors"
	"fmt"

	"github.com/theseusd/theseus/store/fsm"
)

// role is a class of proposer that a rule allows.
type role struct {
	name string // as in "only NAME may propose it"
	is   func(proposal) (bool, error)
}

func everyMember() role {
	return role{"a member", func(proposal) (bool, error) { return true, nil }}
}

func leader() role {
	return role{"the leader", func(c proposal) (bool, error) { return c.by.Leads, nil }}
}

// user matches a command that a member proposes for a logged-in user. The audit entry that wraps the command
// names the user.
func user() role {
	return role{"a user, in an audited request", func(c proposal) (bool, error) { return c.byUser, nil }}
}

// itself matches the member that a command is about.
func itself[B any](member func(B) string) role {
	return role{"the affected member", about(func(c proposal, body B) (bool, error) {
		return member(body) == c.by.ID, nil
	})}
}

// about wraps a predicate on a decoded command body, so that it can be applied to a proposal.
func about[B any](is func(proposal, B) (bool, error)) func(proposal) (bool, error) {
	return func(c proposal) (bool, error) {
		var body B
		if err := json.Unmarshal(c.body, &body); err != nil {
			return false, fmt.Errorf("read its body: %w", err)
		}
		return is(c, body)
	}
}

// runner matches the job's recorded runner.
func runner[B any](job func(B) string) role {
	return role{"the member that runs the job", about(func(c proposal, body B) (bool, error) {
		j, err := c.on.Job(job(body))
		if errors.Is(err, fsm.ErrNotFound) {
			return true, nil // the job has ended and was evicted, so the command has no effect
		}
		return j.Runner == c.by.ID, err
	})}
}

// recipient matches a user who uploads a package to the proposing member.
func recipient() role {
	return role{"the member that receives the upload, on behalf of a user", about(func(c proposal, body fsm.StageAnnounce) (bool, error) {
		return c.byUser && body.Staging.Receiver == c.by.ID, nil
	})}
}

// receiver matches the member that receives the upload of the package being staged.
func receiver() role {
	return role{"the member that receives the upload", about(func(c proposal, body fsm.StageRef) (bool, error) {
		s, err := c.on.Staging()
		return s == nil || s.ID != body.ID || s.Receiver == c.by.ID, err // if that staging is not in progress, the command has no effect
	})}
}

// holder matches the member that holds the turn.
func holder() role {
	return role{"the member whose turn it is", about(func(c proposal, body fsm.UpgradeWait) (bool, error) {
		run, err := c.on.Run(body.ID)
		return run != nil && run.Turn != nil && run.Turn.Member == c.by.ID, err
	})}
}

// enroller matches a member that enrols a joiner. It does not match if the joiner's ID belongs to another
// member, so that no member can replace another's key.
func enroller() role {
	return role{"the member that received a join token, for a joiner that has no other key on record", about(func(c proposal, body fsm.MemberEnrol) (bool, error) {
		if !c.byUser || body.Enrolment.Token == "" {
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
