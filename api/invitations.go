package api

import (
	"context"
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// Inviter manages join tokens and enrols joiners.
type Inviter interface {
	// NewJoinToken creates a token that allows uses joins within ttl. Zero selects the default.
	NewJoinToken(ctx context.Context, ttl time.Duration, uses int) (token string, expires time.Time, err error)
	// RevokeJoinToken revokes a token by name.
	RevokeJoinToken(ctx context.Context, name string) error
	// Enrol issues a certificate to a joiner with a valid token.
	Enrol(ctx context.Context, r pki.JoinRequest) (pki.JoinAnswer, error)
}

// inviteRoutes serves join tokens and enrolment.
type inviteRoutes struct {
	records records
	cluster Inviter
	acting  func(r *http.Request, by string) *http.Request // sets r's actor for the audit trail
	refused func(r *http.Request, kind, by string, why error)
}

// tokenRequest asks for a join token.
type tokenRequest struct {
	TTL  string `json:"ttl"`
	Uses int    `json:"uses"`
}

// newJoinToken is the response with a new token. Its secret is never stored or logged.
type newJoinToken struct {
	Token   string
	Expires string
}

func (a *inviteRoutes) create(_ http.Header, r *http.Request) (int, any, error) {
	var ask tokenRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	var lifetime time.Duration // 0 selects the default
	if ask.TTL != "" {
		var err error
		if lifetime, err = timetext.Duration(ask.TTL); err != nil || lifetime <= 0 {
			return 0, nil, model.Problemf(model.Malformed, "ttl %q: expected a duration such as 1h or 30m", ask.TTL)
		}
	}
	token, expires, err := a.cluster.NewJoinToken(r.Context(), lifetime, ask.Uses)
	return http.StatusCreated, newJoinToken{Token: token, Expires: expires.UTC().Format(time.RFC3339)}, err
}

// shownToken is a join token without its secret.
type shownToken struct {
	Name    string
	By      string
	Expires string
	Uses    int // 0 is unlimited
	Used    int
}

func (a *inviteRoutes) list(http.Header, *http.Request) (int, any, error) {
	shown := []shownToken{}
	err := a.records.View(func(v *fsm.View) error {
		all, err := v.JoinTokens()
		now := time.Now().UTC().Format(time.RFC3339)
		for _, t := range all {
			if t.Expires > now {
				shown = append(shown, shownToken{Name: t.Name(), By: t.By, Expires: t.Expires, Uses: t.Uses, Used: t.Used})
			}
		}
		return err
	})
	return http.StatusOK, shown, err
}

func (a *inviteRoutes) revoke(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.cluster.RevokeJoinToken(r.Context(), r.PathValue("name"))
}

// enroll admits a joiner. The join token in the body authenticates it.
func (a *inviteRoutes) enroll(_ http.Header, r *http.Request) (int, any, error) {
	var ask pki.JoinRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	answer, err := a.cluster.Enrol(a.acting(r, "a join token").Context(), ask)
	if err != nil && model.KindOf(err) != model.Unavailable {
		a.refused(r, access.RefusedJoin, "of "+access.Quoted(ask.Name), err)
	}
	return http.StatusOK, answer, err
}
