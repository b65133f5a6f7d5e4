package access

import (
	"slices"

	"github.com/theseusd/theseus/model"
)

// Role is a user's permission level. Each role includes those before it.
type Role string

const (
	Viewer   Role = "viewer"        // may read
	Operator Role = "operator"      // may also upgrade, roll back, run jobs and write profiles
	Admin    Role = model.AdminRole // may also manage users, members, and the cluster's records as a whole
)

// Roles returns all roles, least privileged first.
func Roles() []Role { return []Role{Viewer, Operator, Admin} }

// Covers reports whether role r includes the role needed. It returns false if either is unknown.
func (r Role) Covers(needed Role) bool {
	least := slices.Index(Roles(), needed)
	return least >= 0 && slices.Index(Roles(), r) >= least
}

// permit returns an error if the caller lacks the needed role.
func permit(who Login, needed Role) error {
	if who.Role.Covers(needed) {
		return nil
	}
	return model.Problemf(model.Forbidden, "this needs the role %s, but %s has the role %q: ask an admin", needed, who.User, who.Role)
}

// RoleOf returns a token's effective role: the lower of its own and its user's.
func RoleOf(t model.Token, u model.User) Role {
	made, has := Role(t.Role), Role(u.Role)
	switch {
	case t.Role == "" || made.Covers(has):
		return has
	case has.Covers(made):
		return made
	}
	return ""
}
