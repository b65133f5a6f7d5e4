package authz

import (
	"encoding/json"
	"fmt"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Limits in bytes for the body of a command from a follower.
const (
	small       = 64 << 10
	outputLimit = 256 << 10 // bodies with program output
	dataLimit   = 3 << 19   // bodies with user data or a row per member; the most that fits in a request
)

// nameLimit caps a user's name and address.
const nameLimit = 4 << 10

// maxClockSkew is the tolerated clock skew between members.
const maxClockSkew = time.Hour

// notLaterThan returns an error if a time in a command is too far in the future.
func notLaterThan[B any](what string, most time.Duration, of func(B) string) func(proposal) error {
	return func(c proposal) error {
		var body B
		if err := json.Unmarshal(c.body, &body); err != nil {
			return fmt.Errorf("read its body: %w", err)
		}
		at, err := time.Parse(time.RFC3339, of(body))
		if err != nil {
			return fmt.Errorf("%s: %w", what, err)
		}
		if last := c.now.Add(most + maxClockSkew); at.After(last) {
			return fmt.Errorf("%s is %s, but the latest allowed time is %s: check the clock of that member", what, at.UTC().Format(time.RFC3339), last.UTC().Format(time.RFC3339))
		}
		return nil
	}
}

func tokenExpiry() func(proposal) error {
	return notLaterThan("the token's expiry", model.LongestToken, func(c fsm.TokenPut) string { return c.Token.Expires })
}

func pruneBefore() func(proposal) error {
	return notLaterThan("the cutoff for expired tokens", 0, func(c fsm.TokenPrune) string { return c.Before })
}

func inviteExpiry() func(proposal) error {
	ends := notLaterThan("the join token's expiry", model.LongestToken, func(c fsm.InviteMake) string { return c.Token.Expires })
	before := notLaterThan("the cutoff for expired tokens", 0, func(c fsm.InviteMake) string { return c.Before })
	return func(c proposal) error {
		if err := ends(c); err != nil {
			return err
		}
		return before(c)
	}
}

// nameTaken refuses a member that uses another member's name, since audit lines identify members by name.
func nameTaken(c proposal) error {
	var body fsm.MemberReport
	if err := json.Unmarshal(c.body, &body); err != nil {
		return fmt.Errorf("read its body: %w", err)
	}
	known, err := c.on.Member(c.by.ID)
	if c.by.Leads || err == nil && known.Name == body.Member.Name {
		return nil
	}
	members, err := c.on.Members()
	for _, m := range members {
		if m.ID != c.by.ID && m.Name == body.Member.Name {
			return fmt.Errorf("member %s already has the name %s: set another one with --name", m.ID, m.Name)
		}
	}
	return err
}
