package cluster

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	defaultTokenTTL  = time.Hour
	maxTokenTTL      = model.LongestToken
	defaultTokenUses = 10
	maxTokenUses     = 1000
)

// NewJoinToken creates a token that is valid for ttl and for the given number of uses. Zero values select the
// defaults: one hour and ten uses. The token holds a secret and the API CA's fingerprint, which the joiner
// uses to verify the server. The cluster stores only the hash of the secret.
func (n *Node) NewJoinToken(ctx context.Context, ttl time.Duration, uses int) (token string, expires time.Time, err error) {
	if ttl < 0 || ttl > maxTokenTTL {
		return "", expires, model.Problemf(model.Malformed, "make a join token: invalid ttl %s: choose a ttl of up to %s", ttl, maxTokenTTL)
	}
	if uses < 0 || uses > maxTokenUses {
		return "", expires, model.Problemf(model.Malformed, "make a join token: invalid uses %d: choose 1 to %d", uses, maxTokenUses)
	}
	var record model.Cluster
	var cas model.Authorities
	err = n.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil {
			return err
		}
		cas, err = fsm.Authorities(v)
		return err
	})
	if err != nil {
		return "", expires, fmt.Errorf("make a join token: %w", err)
	}
	fingerprint, err := pki.Fingerprint(record.SigningCA(cas))
	if err != nil {
		return "", expires, fmt.Errorf("make a join token: %w", err)
	}
	token, hash := pki.NewJoinToken(fingerprint)
	now := time.Now().UTC()
	expires = now.Add(cmp.Or(ttl, defaultTokenTTL)).Truncate(time.Second)
	t := model.JoinToken{Hash: hash, By: actorName(ctx), Expires: expires.Format(time.RFC3339), Uses: cmp.Or(uses, defaultTokenUses)}
	// Pruning an expired token also deletes its pending enrolments, so it is delayed by joinLimit.
	a, err := n.Propose(ctx, fsm.New(fsm.OpInviteMake, fsm.InviteMake{Token: t, Before: now.Add(-joinLimit).Format(time.RFC3339), Retired: len(cas.Retired)}))
	if err == nil && errors.Is(a.Err(), fsm.ErrConflict) {
		err = model.Problemf(model.Conflict, "the API CA was retired in the meantime: try again")
	}
	if err != nil {
		return "", expires, fmt.Errorf("make a join token: %w", err)
	}
	return token, expires, nil
}

func actorName(ctx context.Context) string {
	a, _ := ActorOf(ctx)
	return a.By
}

// RevokeJoinToken revokes a join token by name. Joiners that enrolled with it can no longer be added.
func (n *Node) RevokeJoinToken(ctx context.Context, name string) error {
	all, err := fsm.Read(n.Store, (*fsm.View).JoinTokens)
	if err != nil {
		return fmt.Errorf("revoke a join token: %w", err)
	}
	i := slices.IndexFunc(all, func(t model.JoinToken) bool { return t.Name() == name })
	if i < 0 {
		return model.Problemf(model.NotFound, "there is no join token %q: `theseus system ha join-tokens` lists them", name).About("tokens", name)
	}
	a, err := n.Propose(ctx, fsm.New(fsm.OpInviteRevoke, fsm.InviteRevoke{Hash: all[i].Hash}))
	if err = errors.Join(err, a.Err()); err != nil {
		return fmt.Errorf("revoke join token %s: %w", name, err)
	}
	return nil
}

// checkToken returns an error if a join token is unknown or has expired.
func checkToken(v *fsm.View, token string, now time.Time) error {
	refused := model.Problemf(model.Unauthorized, "join: the token does not belong to this cluster, or has expired: get one with `theseus system ha join-token`")
	_, secret, err := pki.SplitJoinToken(token)
	if err != nil {
		return refused
	}
	all, err := v.JoinTokens()
	if err != nil {
		return err
	}
	if !hasValidToken(all, pki.HashSecret(secret), now) {
		return refused
	}
	return nil
}

// hasValidToken reports whether an unexpired token has the given hash.
func hasValidToken(all []model.JoinToken, hash string, now time.Time) bool {
	return slices.ContainsFunc(all, func(t model.JoinToken) bool {
		return t.Hash == hash && !now.After(timetext.Stored(t.Expires))
	})
}
