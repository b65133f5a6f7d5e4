package fsm

import (
	"errors"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

// enrolled returns the IDs of the enrolled joiners.
func (c *commands) enrolled() (ids []string) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		all, err := list[model.Enrolment](v.tx, bucketEnrolled)
		for _, e := range all {
			ids = append(ids, e.ID)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return ids
}

// invited returns a cluster with two join tokens: "early", which has enrolled a member and a joiner, and
// "late".
func invited(t *testing.T) *commands {
	c := newUsers(t)
	c.must(OpInviteMake, InviteMake{Token: model.JoinToken{Hash: "early", Expires: "2001-01-01T00:00:00Z", Uses: 9}})
	c.must(OpInviteMake, InviteMake{Token: model.JoinToken{Hash: "late", Expires: "2003-01-01T00:00:00Z", Uses: 9}})
	for id, token := range map[string]string{"member": "early", "outside": "early", "later": "late", "was one": ""} {
		c.must(OpMemberEnrol, MemberEnrol{Enrolment: model.Enrolment{ID: id, Token: token}})
	}
	c.must(OpMemberReport, MemberReport{Member: model.Member{ID: "member"}})
	return c
}

func TestJoinToken_DeletesEnrolments(t *testing.T) {
	for how, forget := range map[string]func(*commands) error{
		"expired": func(c *commands) error {
			return c.do(OpInviteMake, InviteMake{Token: model.JoinToken{Hash: "new"}, Before: "2002-01-01T00:00:00Z"})
		},
		"revoked": func(c *commands) error { return c.do(OpInviteRevoke, InviteRevoke{Hash: "early"}) },
	} {
		c := invited(t)
		if err := forget(c); err != nil {
			t.Fatal(err)
		}
		if got := c.enrolled(); !slices.Equal(got, []string{"later", "member", "was one"}) {
			t.Errorf("%s: left are %q", how, got)
		}
	}
}

// A former member may have joined with a token that no longer exists, and later been omitted from a peers
// file.
func TestEnrol_FormerMemberNeedsNoToken(t *testing.T) {
	c := invited(t)
	again := MemberEnrol{Enrolment: model.Enrolment{ID: "member"}}
	if err := errors.Join(c.do(OpInviteRevoke, InviteRevoke{Hash: "early"}), c.do(OpMemberEnrol, again)); err != nil {
		t.Error(err)
	}
}

func TestEnrol_RepeatNotCounted(t *testing.T) {
	c := newUsers(t)
	c.must(OpInviteMake, InviteMake{Token: model.JoinToken{Hash: "twice", Uses: 2}})
	c.must(OpTokenPut, TokenPut{Token: model.Token{Hash: "of the level before", Join: true}})
	c.must(OpTokenPut, TokenPut{Token: model.Token{Hash: "login"}})
	for _, row := range []struct {
		name, token string
		want        error
	}{
		{"n4", "twice", nil},
		{"n4", "twice", ErrExists},
		{"n5", "twice", nil},
		{"n4", "twice", ErrConflict},
		{"n5", "twice", ErrExists},
		{"n5", "login", ErrConflict},
		{"n5", "none", ErrConflict},
		{"n5", "of the level before", nil},
		{"n6", "of the level before", nil},
	} {
		if err := c.do(OpMemberEnrol, MemberEnrol{Enrolment: model.Enrolment{ID: "joiner", Name: row.name, Token: row.token}}); !errors.Is(err, row.want) {
			t.Errorf("%s with %s: got %v, want %v", row.name, row.token, err, row.want)
		}
	}
	if err := c.View(func(v *View) error {
		all, err := v.JoinTokens()
		for _, one := range all {
			if one.Used != 2 {
				t.Errorf("%s was used %d times", one.Hash, one.Used)
			}
		}
		return err
	}); err != nil {
		t.Error(err)
	}
}
