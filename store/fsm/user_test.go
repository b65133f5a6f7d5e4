package fsm

import (
	"errors"
	"slices"
	"testing"

	"github.com/theseusd/theseus/model"
)

func newUsers(t *testing.T) *commands {
	c := newCommands(t)
	c.must(OpClusterInit, ClusterInit{Cluster: model.Cluster{ID: "c", Version: "1.0.0", Level: Level}, Admin: model.User{Name: "admin", Role: "admin"}})
	return c
}

func TestUser_LastAdminProtected(t *testing.T) {
	c := newUsers(t)
	c.must(OpUserCreate, UserCreate{User: model.User{Name: "bob", Role: "operator"}})
	refused := func(name string) {
		t.Helper()
		if err := c.do(OpUserDelete, UserDelete{Name: name}); !errors.Is(err, ErrConflict) {
			t.Errorf("delete %s: %v", name, err)
		}
		if err := c.do(OpUserRole, UserRole{Name: name, Role: "viewer"}); !errors.Is(err, ErrConflict) {
			t.Errorf("changing the role of %s: %v", name, err)
		}
	}
	refused("admin")
	c.must(OpUserRole, UserRole{Name: "admin", Role: "admin"})
	c.must(OpUserRole, UserRole{Name: "bob", Role: "admin"})
	for _, none := range []string{"", "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA"} {
		c.must(OpUserPassword, UserPassword{Name: "bob", Password: none})
		refused("admin") // nobody can log in as bob
	}
	c.must(OpUserPassword, UserPassword{Name: "bob", Password: "$argon2id$v=19$m=19456,t=2,p=1$AAAAAAAAAAAAAAAAAAAAAA$AAAB"})
	c.must(OpUserRole, UserRole{Name: "admin", Role: "viewer"})
	refused("bob")
	c.must(OpUserDelete, UserDelete{Name: "admin"})
	refused("bob")
}

func TestUser_DuplicateRefused(t *testing.T) {
	c := newUsers(t)
	if err := c.do(OpUserCreate, UserCreate{User: model.User{Name: "admin", Role: "viewer"}}); !errors.Is(err, ErrExists) {
		t.Errorf("a second admin by that name: %v", err)
	}
	for op, body := range map[Op]any{OpUserRole: UserRole{Name: "bob"}, OpUserPassword: UserPassword{Name: "bob"}, OpUserDelete: UserDelete{Name: "bob"}} {
		if err := c.do(op, body); !errors.Is(err, ErrNotFound) {
			t.Errorf("%s for an unknown user: %v", op, err)
		}
	}
}

// left returns the hashes of a user's login tokens.
func (c *commands) left(user string) (hashes []string) {
	c.t.Helper()
	err := c.View(func(v *View) error {
		tokens, err := v.LoginTokens(user)
		for _, t := range tokens {
			hashes = append(hashes, t.Hash)
		}
		return err
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return hashes
}

func TestToken_RevocationCascades(t *testing.T) {
	c := newUsers(t)
	c.must(OpUserCreate, UserCreate{User: model.User{Name: "bob", Role: "operator"}})
	begin := func() {
		for _, one := range []model.Token{{Hash: "a", User: "bob"}, {Hash: "c", User: "bob", Parent: "a"}, {Hash: "b", User: "bob", Parent: "c"},
			{Hash: "d", User: "bob"}, {Hash: "e", User: "admin"}} {
			c.must(OpTokenIssue, TokenIssue{Token: one})
		}
		c.must(OpTokenPut, TokenPut{Token: model.Token{Hash: "join", User: "bob", Join: true}})
	}
	begin()
	for _, other := range []TokenRevoke{{User: "admin", ID: "a"}, {User: "bob", ID: "join"}, {User: "bob", ID: ""}} {
		if err := c.do(OpTokenRevoke, other); !errors.Is(err, ErrNotFound) {
			t.Errorf("revoke %v: %v", other, err)
		}
	}
	c.must(OpTokenRevoke, TokenRevoke{User: "bob", ID: "a"})
	if got := c.left("bob"); !slices.Equal(got, []string{"d"}) {
		t.Errorf("after the first was revoked: %v", got)
	}
	begin()
	c.must(OpUserPassword, UserPassword{Name: "bob"})
	if got := c.left("bob"); len(got) > 0 {
		t.Errorf("after a new password: %v", got)
	}
	begin()
	c.must(OpUserDelete, UserDelete{Name: "bob"})
	if got := slices.Concat(c.left("bob"), c.left("admin")); !slices.Equal(got, []string{"e"}) {
		t.Errorf("after the user was deleted: %v", got)
	}
	if err := c.View(func(v *View) error { _, err := v.Token("join"); return err }); err != nil {
		t.Errorf("the join token: %v", err)
	}
}

func TestToken_RevokedParent(t *testing.T) {
	c := newUsers(t)
	c.must(OpTokenIssue, TokenIssue{Token: model.Token{Hash: "a", User: "admin"}})
	c.must(OpTokenRevoke, TokenRevoke{User: "admin", ID: "a"})
	c.must(OpUserCreate, UserCreate{User: model.User{Name: "bob"}})
	c.must(OpTokenIssue, TokenIssue{Token: model.Token{Hash: "other", User: "bob"}})
	for _, parent := range []string{"a", "other", "oth"} {
		if err := c.do(OpTokenIssue, TokenIssue{Token: model.Token{Hash: "b", User: "admin", Parent: parent}}); !errors.Is(err, ErrNotFound) {
			t.Errorf("got with %s: %v", parent, err)
		}
	}
	c.must(OpUserPassword, UserPassword{Name: "bob", Password: "new"})
	for _, one := range []TokenIssue{{Token: model.Token{Hash: "b", User: "bob"}, Password: "old"}, {Token: model.Token{Hash: "b", User: "nobody"}}} {
		if err := c.do(OpTokenIssue, one); !errors.Is(err, ErrNotFound) {
			t.Errorf("%s with the old password: %v", one.Token.User, err)
		}
	}
	c.must(OpTokenIssue, TokenIssue{Token: model.Token{Hash: "b", User: "bob"}, Password: "new"})
}

func TestKeyLists_Order(t *testing.T) {
	c := newCommands(t)
	put := func(text string, have int) error {
		return c.do(OpKeysPut, KeysPut{List: model.KeyList{List: text, Signatures: "s"}, Have: have})
	}
	if err := errors.Join(put("one", 0), put("two", 1)); err != nil {
		t.Fatal(err)
	}
	if err := put("other", 1); !errors.Is(err, ErrConflict) {
		t.Errorf("two concurrent key lists were both stored: %v", err)
	}
	if err := c.View(func(v *View) error {
		all, err := v.KeyLists()
		if want := []model.KeyList{{List: "one", Signatures: "s"}, {List: "two", Signatures: "s"}}; !slices.Equal(all, want) {
			t.Errorf("got %+v", all)
		}
		return errors.Join(err, v.Check())
	}); err != nil {
		t.Error(err)
	}
}
