package model

import (
	"strings"
	"time"
)

// AdminRole is the role of a user who may do everything.
const AdminRole = "admin"

// User is the record of a user. Password is an argon2id hash in PHC format.
type User struct {
	Name     string `json:"name"`
	Password string `json:"password"`
	Role     string `json:"role"`

	UserNext
}

// HasPassword reports whether the user has a password. For a user without a password, the last part of the
// stored hash is all zeros.
func (u User) HasPassword() bool {
	hash := u.Password[strings.LastIndex(u.Password, "$")+1:]
	return strings.Trim(hash, "A") != "" // "A" is zero in base64
}

// Account is a user as the API shows it, in Digital Rebar's format and without the password.
type Account struct {
	Validated bool
	Available bool
	ReadOnly  bool
	Errors    []string
	Name      string
	Roles     []string // exactly one
}

// TokenInfo is a login token as the API shows it.
type TokenInfo struct {
	ID      string
	User    string
	Role    string
	Made    string `json:",omitempty"` // unknown for tokens from before protocol level 6
	Expires string
	Parent  string `json:",omitempty"` // ID of the token that created it
}

// LongestToken is the maximum lifetime of a login or join token.
const LongestToken = 30 * 24 * time.Hour

// Token is a login or join token; the record is keyed by the SHA-256 of its secret.
type Token struct {
	Hash    string `json:"hash"`
	User    string `json:"user"`
	Join    bool   `json:"join,omitempty"` // valid only for joining
	Expires string `json:"expires"`        // RFC 3339

	// The remaining fields are for login tokens, from protocol level 6 on.
	Role   string `json:"role,omitempty" level:"6"`   // the highest role it grants; default: its user's
	Parent string `json:"parent,omitempty" level:"6"` // ID of the token that created it; "" for a password login
	Made   string `json:"made,omitempty" level:"6"`   // RFC 3339
}

// ID returns the token's public ID, which cannot be used to log in.
func (t Token) ID() string { return t.Hash[:min(len(t.Hash), 16)] }
