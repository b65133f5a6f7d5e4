package redis

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

const defaultUser = "default"

// login is a user with a password that a file holds.
type login struct{ user, password, origin string }

// findLogin returns the login of a user, or that of an administrator if user is "". Without one it returns the
// default user's.
func (c *config) findLogin(user string) login {
	pair := func(user, password string) login {
		return login{cmp.Or(c.get(user).Value, defaultUser), c.get(password).Value, c.get(password).Origin}
	}
	known := []login{pair("", "requirepass"), pair("sentinel sentinel-user", "sentinel sentinel-pass"), pair("masteruser", "masterauth")}

	// The passwords of users in the configuration file are not taken: a failover replaces them with hashes.
	acl := config{}
	if file := c.getPath("aclfile").Value; file != "" {
		acl.read(file, 0) // without it, the message about a failed login names the keys to set
	}
	for _, d := range acl.all("user") {
		for _, rule := range d.args[1:] {
			if password, found := strings.CutPrefix(rule, ">"); found {
				known = append(known, login{d.args[0], password, d.origin})
			}
		}
	}
	rules := map[string][]string{}
	for _, d := range append(c.all("user"), acl.all("user")...) {
		rules[d.args[0]] = d.args[1:]
	}
	i := slices.IndexFunc(known, func(l login) bool {
		r, defined := rules[l.user]
		if !defined {
			return l.user == defaultUser && cmp.Or(user, defaultUser) == defaultUser
		}
		return admits(r, l.password) && (l.user == user || user == "" && isAdministrator(r))
	})
	if i < 0 && user != "" {
		return login{user: user}
	}
	return known[max(i, 0)]
}

// admits reports whether a user with these ACL rules can log in with a password.
func admits(rules []string, password string) bool {
	has := func(rule string) bool { return slices.Contains(rules, rule) }
	return has("on") && (has("nopass") || has(">"+password) || has(fmt.Sprintf("#%x", sha256.Sum256([]byte(password)))))
}

func isAdministrator(rules []string) (is bool) {
	for _, rule := range rules {
		switch strings.ToLower(rule) {
		case "+@all", "allcommands":
			is = true
		case "-@all", "nocommands", "-@admin", "-@dangerous":
			is = false
		}
	}
	return is
}
