// Package access authenticates and authorizes requests, by password, token or pass (a credential issued to a
// running migration).
//
// A Control logs callers in and commits commands in their name. Users' changes go into the audit trail, and a
// migration's writes are refused once its attempt is over. Login state can be rebuilt, so it is kept only in
// memory. passhash.go hashes the passwords.
package access
