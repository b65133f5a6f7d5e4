package cluster

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (h *harness) joinWith(token string) pki.Invitation {
	return pki.Invitation{URL: h.members[0].api.URL, Token: token}
}

// A repeated enrolment counts as one use.
func TestJoinToken_UseLimit(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	actorCtx := WithActor(h.ctx(), model.Actor{By: "admin"})
	token, _, err := n.NewJoinToken(actorCtx, time.Hour, 2)
	must(t, err)
	j := h.joinWith(token)
	asksTwice := h.add("n2")
	h.enrolOnly(asksTwice, token)
	asksTwice.open(Config{Join: &j})
	h.add("n3").open(Config{Join: &j})

	err = h.add("n4").tryOpen(Config{Join: &j})
	if err == nil || !strings.Contains(err.Error(), "has no uses left") {
		t.Errorf("third joiner: %v", err)
	}

	var acts []model.Act
	must(t, n.Store.View(func(v *fsm.View) (err error) { acts, err = v.Acts(0, 10); return err }))
	if len(acts) != 3 || !strings.Contains(acts[2].What, "for 2 members") {
		t.Errorf("the audit trail has %+v", acts)
	}
}

// A token's uses are limited, because unlimited enrolments would push earlier joiners' entries out of the
// audit trail.
func TestJoinToken_LimitsAuditEntries(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	actorCtx := WithActor(h.ctx(), model.Actor{By: "a join token"})
	token, _, err := n.NewJoinToken(h.ctx(), 0, 3)
	must(t, err)
	m := h.add("n2")
	csr, err := h.members[0].keys.Request(m.self.ID)
	must(t, err)
	ask := pki.NewJoinRequest(m.self, token, csr)
	refused := 0
	for i := range 20 {
		if i%2 == 0 {
			ask.Name = fmt.Sprint("n2 again ", i)
		}
		if _, err := n.Enrol(actorCtx, ask); err != nil {
			refused++
		}
	}

	var lines []string
	must(t, n.Store.View(func(v *fsm.View) error {
		acts, err := v.Acts(0, 100)
		for _, a := range acts {
			if a.Class == model.AuditJoin {
				lines = append(lines, a.What)
			}
		}
		return err
	}))
	if len(lines) != 3 || refused != 14 {
		t.Errorf("%d refused, and the audit trail has %q", refused, lines)
	}
}

func TestJoinToken_Revoked(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	n := h.members[1].node
	token, _, err := n.NewJoinToken(h.ctx(), 0, 0)
	must(t, err)
	j := h.joinWith(token)
	member, late := h.add("n3"), h.add("n4")
	member.open(Config{Join: &j})
	h.enrolOnly(late, token)
	_, secret, err := pki.SplitJoinToken(token)
	must(t, err)
	name := model.JoinToken{Hash: pki.HashSecret(secret)}.Name()

	must(t, n.RevokeJoinToken(h.ctx(), name))

	if err := late.tryOpen(Config{}); model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "no join token was used for it") {
		t.Errorf("enrolled joiner: %v", err)
	}
	if err := h.add("n5").tryOpen(Config{Join: &j}); err == nil || !strings.Contains(err.Error(), "has expired") {
		t.Errorf("new joiner: %v", err)
	}
	if err := n.RevokeJoinToken(h.ctx(), name); model.KindOf(err) != model.NotFound {
		t.Errorf("revoked again: %v", err)
	}
	h.wantMembers("n1", "n2", "n3")
}

// The new CA's fingerprint is public, so a token's holder could put it into an old token. The token's secret
// must therefore expire with the old CA.
func TestJoinToken_ExpiresWithCA(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	token, _, err := n.NewJoinToken(h.ctx(), 0, 0)
	must(t, err)
	_, secret, err := pki.SplitJoinToken(token)
	must(t, err)
	must(t, n.RotateCA(h.ctx()))
	must(t, n.RetireCA(h.ctx()))
	now, err := pki.Fingerprint(h.cas().Current.Cert)
	must(t, err)

	j := h.joinWith(now + "." + secret)
	if err := h.add("n2").tryOpen(Config{Join: &j}); err == nil || !strings.Contains(err.Error(), "the token does not belong to this cluster, or has expired") {
		t.Errorf("got %v", err)
	}
	h.join("n3")
}

// Releases before 1.1 stored a join token among the login tokens, without a use limit.
func TestJoinToken_OfEarlierRelease(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	n := h.members[0].node
	token, expires, err := n.NewJoinToken(h.ctx(), 0, 1)
	must(t, err)
	_, secret, err := pki.SplitJoinToken(token)
	must(t, err)
	for _, c := range []fsm.Command{
		fsm.New(fsm.OpInviteRevoke, fsm.InviteRevoke{Hash: pki.HashSecret(secret)}),
		fsm.New(fsm.OpTokenPut, fsm.TokenPut{Token: model.Token{Hash: pki.HashSecret(secret), Join: true, Expires: expires.Format(time.RFC3339)}}),
	} {
		a, err := n.Propose(h.ctx(), c)
		must(t, errors.Join(err, a.Err()))
	}
	j := h.joinWith(token)
	h.add("n2").open(Config{Join: &j})
	h.add("n3").open(Config{Join: &j})
	h.wantMembers("n1", "n2", "n3")
}

// expire makes a join token expire immediately.
func (h *harness) expire(token string) {
	h.t.Helper()
	_, secret, err := pki.SplitJoinToken(token)
	must(h.t, err)
	a, err := h.leader().node.Propose(h.ctx(), fsm.New(fsm.OpInviteMake, fsm.InviteMake{Token: model.JoinToken{
		Hash: pki.HashSecret(secret), Expires: "2001-01-01T00:00:00Z", Uses: 9}, Before: "2000-01-01T00:00:00Z"}))
	must(h.t, errors.Join(err, a.Err()))
}

func TestJoinToken_ExpiresAfterEnrol(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), 0, 0)
	must(t, err)
	late := h.add("n2")
	h.enrolOnly(late, token)
	h.expire(token)

	if err := late.tryOpen(Config{}); model.KindOf(err) != model.Refused || !strings.Contains(err.Error(), "has expired or was revoked") {
		t.Errorf("got %v", err)
	}
	h.wantMembers("n1")
}

// A peers file may omit a member that has only lost its log. It can rejoin even after its token has expired.
func TestJoin_MemberOmittedFromPeersFileRejoins(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	token, _, err := h.members[0].node.NewJoinToken(h.ctx(), 0, 0)
	must(t, err)
	j := h.joinWith(token)
	out := h.add("n3")
	out.open(Config{Join: &j})
	h.sameRecords()
	out.kill()
	h.expire(token)
	must(t, h.leader().node.raft.Remove(h.ctx(), "leave it out", out.self.ID))
	must(t, h.leader().node.HandOver(h.ctx(), ""))
	eventually(t, "the next leader deletes its record", func() error {
		return h.leader().store.View(func(v *fsm.View) error {
			if _, err := v.Member(out.self.ID); !errors.Is(err, fsm.ErrNotFound) {
				return fmt.Errorf("the record still exists (error %v)", err)
			}
			return nil
		})
	})

	must(t, rejoinAttempts(h)["without its log"](out))

	h.wantMembers("n1", "n2", "n3")
}
