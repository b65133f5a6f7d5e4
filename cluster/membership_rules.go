package cluster

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/store/fsm"
)

// membershipFrozen returns an error if an upgrade or rollback blocks membership changes (S21).
func membershipFrozen(v *fsm.View) error {
	r, err := v.Recorded("")
	if err != nil {
		return err
	}
	runs, err := v.Runs()
	i := slices.IndexFunc(runs, func(u *model.Upgrade) bool {
		if fsm.Keyed(r.Level, u) { // it may wait for days, and needs no particular members between its turns
			return u.Turn != nil || u.Outage.Active()
		}
		return u.Status() == "working"
	})
	if i < 0 {
		return err
	}
	u := runs[i]
	state := string(u.Phase)
	if u.Rollback != "" {
		state = "rolled back"
	}
	return model.Problemf(model.Conflict, "membership is frozen while %s is %s: wait until it has ended (`%s`)",
		kind.Of(u).Name(u.Archive), state, kind.Command(u, "status"))
}

// frozenFor is like membershipFrozen, but allows a returning member, which is already in the upgrade's plan.
func frozenFor(v *fsm.View, m model.Member) error {
	if old, err := v.Member(m.ID); err == nil && old.Incarnation == m.Incarnation {
		return nil
	}
	return membershipFrozen(v)
}

// checkUnique returns an error if another member has m's ID, name or one of its addresses. It skips the member that m replaces.
func checkUnique(v *fsm.View, m model.Member, replaced string) error {
	members, err := v.Members()
	if err != nil {
		return err
	}
	for _, old := range members {
		what := ""
		switch {
		case old.ID == m.ID && old.Incarnation != m.Incarnation:
			what = "id " + m.ID + " (its data directory was copied or restored)"
		case old.ID == m.ID, old.ID == replaced:
		case old.Name == m.Name:
			what = "name " + m.Name + " (set another one with --name)"
		case old.API == m.API:
			what = "API address " + m.API + " (see --listen and --advertise)"
		case old.Raft == m.Raft:
			what = "member address " + m.Raft + " (see --raft-listen and --advertise)"
		}
		if what != "" {
			return model.Problemf(model.Conflict, "join: member %s already has the %s; if that member does not exist any more, remove it with `theseus system ha remove %s`",
				old.Name, what, old.ID)
		}
	}
	return nil
}

// checkKey returns an error if a joiner uses a known ID with a different key. IDs and incarnations are
// public, so only the key proves identity.
func checkKey(v *fsm.View, m model.Member, key string) error {
	member, memberErr := v.Member(m.ID)
	e, err := v.Enrolment(m.ID)
	switch {
	case memberErr == nil && member.Incarnation != m.Incarnation: // checkUnique reports a different incarnation
		return nil
	case errors.Is(err, fsm.ErrNotFound) && errors.Is(memberErr, fsm.ErrNotFound):
		return nil
	case err != nil && !errors.Is(err, fsm.ErrNotFound):
		return err
	case e.Key == key:
		return nil
	}
	return model.Problemf(model.Conflict, "join: the id %s belongs to a member with another key (tls/member.key in its data directory); if that key is lost, remove the member with `theseus system ha remove %s`, and start this one with an empty data directory", m.ID, m.ID)
}

// checkEnrolled returns an error if m has a certificate but no enrolment. This keeps out members that were
// removed at an older protocol level, which did not record removals.
func (n *Node) checkEnrolled(v *fsm.View, m model.Member) error {
	if _, there := n.raft.Server(m.ID); there {
		return nil
	}
	e, err := v.Enrolment(m.ID)
	if err != nil && !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	if err != nil || e.Incarnation != m.Incarnation {
		return model.Problemf(model.Refused, "join: %s is not a member, and no join token was used for it: to join it needs an empty data directory and a join token", m.Name)
	}
	return checkUnexpired(v, e, time.Now())
}

// checkUnexpired returns an error if an enrolment's token has expired or was revoked. A recorded member that
// a peers file omitted may still return.
func checkUnexpired(v *fsm.View, e model.Enrolment, now time.Time) error {
	if e.Token == "" {
		return nil
	}
	if _, err := v.Member(e.ID); !errors.Is(err, fsm.ErrNotFound) {
		return err
	}
	tokens, err := v.JoinTokens()
	if err != nil || hasValidToken(tokens, e.Token, now) {
		return err
	}
	return model.Problemf(model.Refused, "join: the join token that was used for %s has expired or was revoked: to join it needs an empty data directory and a new join token", e.Name)
}

// checkVersion returns an error if a joiner's version is incompatible with the cluster's.
func (n *Node) checkVersion(m model.Member, c model.Cluster) error {
	if err := tooOld(m, c); err != nil || n.MayJoin == nil {
		return err
	}
	if err := n.MayJoin(c.Version, m.Version); err != nil {
		return model.Problemf(model.Refused, "join: %s: %w", m.Name, err)
	}
	return nil
}

// tooOld returns an error if a joiner is older than the cluster version, as it could not read every entry.
func tooOld(m model.Member, c model.Cluster) error {
	at, err := semver.NewVersion(m.Version)
	if err != nil {
		return model.Problemf(model.Malformed, "join: version %q: %w", m.Version, err)
	}
	needed, err := semver.NewVersion(c.Version)
	if err != nil {
		return fmt.Errorf("cluster version %q: %w", c.Version, err)
	}
	if at.LessThan(needed) {
		return model.Problemf(model.Refused, "join: %s runs %s, and the cluster is at %s: start it with theseusd %s", m.Name, m.Version, c.Version, c.Version)
	}
	return nil
}
