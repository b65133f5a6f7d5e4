// Package pki holds a member's identity: the cluster's CA, the certificates and keys in <data>/tls,
// and the TLS handshakes between members.
//
// Each member has one Keys. Certificates are checked and renewed by its Clock, which can follow the
// other members' time.
//
// The files join*.go hold the join token, and the request by which a joiner enrols.
package pki
