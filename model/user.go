package model

import (
	"strings"
	"time"
)

// AdminRole is the role of a user who may do everything.
const AdminRole = "admin"

// User may log in. Password is an argon2id hash in PHC form.
type User struct {
	Name     string `json:"name"`
	Password string `json:"password"`
	Role     string `json:"role"`

	UserNext
}

// HasPassword reports whether any password can fit: the hash itself, the last part, is all zeros
// for a user without one.
func (u User) HasPassword() bool {
	hash := u.Password[strings.LastIndex(u.Password, "$")+1:]
	return strings.Trim(hash, "A") != "" // a zero in base64
}

// Account is a user in Digital Rebar's shape, as the API shows one. Its password is never in it.
type Account struct {
	Validated bool
	Available bool
	ReadOnly  bool
	Errors    []string
	Name      string
	Roles     []string // one
}

// TokenInfo is a login token as the API shows it.
type TokenInfo struct {
	ID      string
	User    string
	Role    string
	Made    string `json:",omitempty"` // not known of tokens of the build before
	Expires string
	Parent  string `json:",omitempty"` // the token that it was got with
}

// LongestToken is how long a login or join token may last at most.
const LongestToken = 30 * 24 * time.Hour

// Token is a login or join token; the record is keyed by the SHA-256 of its secret.
type Token struct {
	Hash    string `json:"hash"`
	User    string `json:"user"`
	Join    bool   `json:"join,omitempty"` // lets a member join, and nothing else
	Expires string `json:"expires"`        // RFC 3339

	// Of login tokens since protocol level 6.
	Role   string `json:"role,omitempty"`   // it may do no more than this; "": all that its user may
	Parent string `json:"parent,omitempty"` // the ID of the token that it was got with; "": a password
	Made   string `json:"made,omitempty"`   // RFC 3339
}

// ID names a token to people. Nobody can log in with it.
func (t Token) ID() string { return t.Hash[:min(len(t.Hash), 16)] }
