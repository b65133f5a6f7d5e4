package fsm

import (
	"bytes"
	"slices"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/model"
)

// UserCreate adds a new user.
type UserCreate struct {
	User model.User `json:"user"`
}

// UserRole changes a user's role.
type UserRole struct {
	Name string `json:"name"`
	Role string `json:"role"`
}

// UserPassword sets a user's password hash, and revokes the user's tokens.
type UserPassword struct {
	Name     string `json:"name"`
	Password string `json:"password"`
}

// UserDelete deletes a user, with the user's tokens.
type UserDelete struct {
	Name string `json:"name"`
}

// TokenIssue stores a login token with its purpose and origin. The origin is a parent token or, if there is
// none, the password with the given hash.
type TokenIssue struct {
	Token    model.Token `json:"token"`
	Password string      `json:"password,omitempty"`
}

func (c TokenIssue) user() string { return c.Token.User }

// TokenRevoke revokes a user's token and all tokens derived from it.
type TokenRevoke struct {
	User string `json:"user"`
	ID   string `json:"id"`
}

// KeysPut appends a list of trusted keys, provided that the number of stored lists equals Have. Each member
// verifies the list itself.
type KeysPut struct {
	List model.KeyList `json:"list"`
	Have int           `json:"have"`
}

func userOps() map[Op]op {
	rows := map[Op]op{
		OpUserCreate:   with(createUser, UserCreate{User: model.User{Name: "sample"}}),
		OpUserRole:     with(changeRole, UserRole{Name: "sample"}),
		OpUserPassword: with(changePassword, UserPassword{Name: "sample"}),
		OpUserDelete:   with(deleteUser, UserDelete{Name: "sample"}),
		OpTokenIssue:   with(issueToken, TokenIssue{Token: model.Token{Hash: "sample"}}),
		OpTokenRevoke:  with(revokeToken, TokenRevoke{User: "sample", ID: "sample"}),
		OpKeysPut:      with(putKeys, KeysPut{List: model.KeyList{List: "sample"}}),
	}
	for name, row := range rows {
		row.level = 6
		rows[name] = row
	}
	return rows
}

func createUser(e entry, c UserCreate) error {
	if _, there, err := get[model.User](e.tx, bucketUsers, []byte(c.User.Name)); there || err != nil {
		return orExists(err)
	}
	return e.put(bucketUsers, []byte(c.User.Name), c.User)
}

func orExists(err error) error {
	if err != nil {
		return err
	}
	return ErrExists
}

func changeRole(e entry, c UserRole) error {
	u, err := must[model.User](e.tx, bucketUsers, []byte(c.Name))
	if err != nil {
		return err
	}
	if c.Role != model.AdminRole {
		if err := checkNotLastAdmin(e.tx, u); err != nil {
			return err
		}
	}
	u.Role = c.Role
	return e.put(bucketUsers, []byte(c.Name), u)
}

func changePassword(e entry, c UserPassword) error {
	u, err := must[model.User](e.tx, bucketUsers, []byte(c.Name))
	if err != nil {
		return err
	}
	u.Password = c.Password
	if err := e.put(bucketUsers, []byte(c.Name), u); err != nil {
		return err
	}
	return deleteTokens(e.tx, c.Name, func(model.Token) bool { return true })
}

func deleteUser(e entry, c UserDelete) error {
	u, err := must[model.User](e.tx, bucketUsers, []byte(c.Name))
	if err != nil {
		return err
	}
	if err := checkNotLastAdmin(e.tx, u); err != nil {
		return err
	}
	if err := e.drop(bucketUsers, []byte(c.Name)); err != nil {
		return err
	}
	return deleteTokens(e.tx, c.Name, func(model.Token) bool { return true })
}

// checkNotLastAdmin returns a conflict for the last admin who can log in, because without that admin no one could
// create another admin.
func checkNotLastAdmin(tx *bolt.Tx, u model.User) error {
	if u.Role != model.AdminRole {
		return nil
	}
	users, err := list[model.User](tx, bucketUsers)
	if err != nil {
		return err
	}
	if slices.ContainsFunc(users, func(o model.User) bool { return o.Name != u.Name && o.Role == model.AdminRole && o.HasPassword() }) {
		return nil
	}
	return ErrConflict
}

// issueToken stores a token. It refuses if the parent token was revoked, or the password was changed, after
// the login was checked. The new token would otherwise escape the revocation.
func issueToken(e entry, c TokenIssue) error {
	if c.Token.Parent != "" {
		if err := tokenOf(e.tx, c.Token.User, c.Token.Parent); err != nil {
			return err
		}
	} else {
		u, err := must[model.User](e.tx, bucketUsers, []byte(c.Token.User))
		if err != nil {
			return err
		}
		if u.Password != c.Password {
			return ErrNotFound
		}
	}
	return putToken(e, TokenPut{Token: c.Token})
}

// tokenOf finds a user's login token by its ID, which is a prefix of its key.
func tokenOf(tx *bolt.Tx, user, id string) error {
	all := tx.Bucket(bucketTokens).Cursor()
	for k, raw := all.Seek([]byte(id)); bytes.HasPrefix(k, []byte(id)); k, raw = all.Next() {
		var t model.Token
		if err := decodeRecord(bucketTokens, k, raw, &t); err != nil {
			return err
		}
		if t.ID() == id && t.User == user && !t.Join {
			return nil
		}
	}
	return ErrNotFound
}

func revokeToken(e entry, c TokenRevoke) error {
	tokens, err := loginTokens(e.tx, c.User)
	if err != nil {
		return err
	}
	ended := map[string]bool{}
	for _, t := range tokens {
		ended[t.ID()] = t.ID() == c.ID
	}
	if !ended[c.ID] {
		return ErrNotFound
	}
	for more := true; more; {
		more = false
		for _, t := range tokens {
			if ended[t.Parent] && !ended[t.ID()] {
				ended[t.ID()], more = true, true
			}
		}
	}
	return deleteTokens(e.tx, c.User, func(t model.Token) bool { return ended[t.ID()] })
}

// deleteTokens deletes login tokens of a user.
func deleteTokens(tx *bolt.Tx, user string, ends func(model.Token) bool) error {
	tokens, err := loginTokens(tx, user)
	if err != nil {
		return err
	}
	for _, t := range tokens {
		if !ends(t) {
			continue
		}
		if err := tx.Bucket(bucketTokens).Delete([]byte(t.Hash)); err != nil {
			return err
		}
	}
	return nil
}

func loginTokens(tx *bolt.Tx, user string) ([]model.Token, error) {
	all, err := list[model.Token](tx, bucketTokens)
	return slices.DeleteFunc(all, func(t model.Token) bool { return t.Join || t.User != user }), err
}

func putKeys(e entry, c KeysPut) error {
	all, _, err := get[[]model.KeyList](e.tx, bucketRecords, keyKeys)
	if err != nil {
		return err
	}
	if len(all) != c.Have {
		return ErrConflict
	}
	if err := closeGap(e, model.GapKeyLists, ""); err != nil {
		return err
	}
	return e.put(bucketRecords, keyKeys, append(all, c.List))
}

// KeyLists returns all lists of trusted keys in the order received. The caller must verify them.
func (v *View) KeyLists() ([]model.KeyList, error) {
	all, _, err := get[[]model.KeyList](v.tx, bucketRecords, keyKeys)
	return all, err
}

// Users returns all users, sorted by name.
func (v *View) Users() ([]model.User, error) { return list[model.User](v.tx, bucketUsers) }

// LoginTokens returns a user's login tokens in no particular order.
func (v *View) LoginTokens(user string) ([]model.Token, error) { return loginTokens(v.tx, user) }

func wordsOfIssue(c TokenIssue) string {
	role := ""
	if c.Token.Role != "" {
		role = " with the role " + c.Token.Role
	}
	return wordsOfToken(TokenPut{Token: c.Token}) + role
}
