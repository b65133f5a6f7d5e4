// Package join exchanges a join token for a cluster certificate.
//
// The token includes the fingerprint of the cluster's CA, so the joiner reveals its secret only to
// that cluster. With the certificate, the joiner can ask the members to add it; see package
// membership.
package join
