package api

import (
	"net/http"
	"time"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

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

func (a *API) createJoinToken(_ http.Header, r *http.Request) (int, any, error) {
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
	token, expires, err := a.Cluster.NewJoinToken(r.Context(), lifetime, ask.Uses)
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

func (a *API) listJoinTokens(http.Header, *http.Request) (int, any, error) {
	shown := []shownToken{}
	err := a.Store.View(func(v *fsm.View) error {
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

func (a *API) revokeJoinToken(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.Cluster.RevokeJoinToken(r.Context(), r.PathValue("name"))
}

// enroll admits a joiner. The join token in the body authenticates it.
func (a *API) enroll(_ http.Header, r *http.Request) (int, any, error) {
	var ask pki.JoinRequest
	if err := rest.ReadStrict(r, &ask); err != nil {
		return 0, nil, err
	}
	answer, err := a.Cluster.Enrol(a.access.Acting(r, "a join token").Context(), ask)
	if err != nil && model.KindOf(err) != model.Unavailable {
		a.access.Refused(r, access.RefusedJoin, "of "+access.Quoted(ask.Name), err)
	}
	return http.StatusOK, answer, err
}
