package access

import (
	"errors"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// recheckLogin returns an error if a login has ended or lost its role since it was checked. This matters
// because a client can delay the end of its body, or read a stream, for as long as it likes. The check reads
// only the records and hashes no password.
func (a *Control) recheckLogin(who Login) error {
	role, err := a.currentRole(who)
	switch {
	case err != nil && !errors.Is(err, fsm.ErrNotFound):
		return model.Problemf(model.Unavailable, "this member cannot check the login: %v", err)
	case err != nil, who.Token != "" && !time.Now().Before(who.Ends), !role.Covers(who.Role):
		return loginEnded()
	}
	return nil
}

func loginEnded() error {
	return unauthorized("the login ended, or its role was changed, before the request was fully received: nothing was changed; log in again")
}

// currentRole returns a login's current role, or a not-found error if the login has ended.
func (a *Control) currentRole(who Login) (Role, error) {
	if who.Token != "" {
		t, err := a.tokenAt(who.hash)
		return t.role, err
	}
	u, err := fsm.Find(a.config.Records, (*fsm.View).User, who.User)
	if err == nil && u.Password != who.hash {
		err = fsm.ErrNotFound
	}
	return Role(u.Role), err
}
