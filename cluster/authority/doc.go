// Package authority manages the CAs that API clients trust, and issues each member's API
// certificate.
//
// A CA's private key is stored as one encrypted copy per voter. A member without a copy, such as an
// observer, asks a voter to sign. When a holder of a copy is removed, the leader creates a new CA.
// Clients need the new CA first, so the old one keeps signing until an operator retires it. For the
// same reason, only an operator can replace a pending CA.
//
// All pending work is derived from the records and the Raft configuration, so a new leader can
// continue it. Members do not use these CAs to authenticate each other.
package authority
