package pki

import (
	"crypto/x509"
	"fmt"
	"slices"
)

// Reload rereads the certificates for new connections. If one cannot be read, nothing changes.
func (k *Keys) Reload() error {
	k.mu.Lock()
	defer k.mu.Unlock()
	fresh := &Keys{dir: k.dir, served: make(chan struct{})}
	if err := fresh.load(); err != nil {
		return fmt.Errorf("reload the certificates: %w", err)
	}
	if len(fresh.cas) == 0 || fresh.member == nil || fresh.server == nil {
		return fmt.Errorf("reload the certificates: %s lacks a certificate that this member needs", k.dir)
	}
	if !slices.ContainsFunc(fresh.cas, func(ca *x509.Certificate) bool { return fresh.server.Leaf.CheckSignatureFrom(ca) == nil }) {
		return fmt.Errorf("reload the certificates: the API certificate in %s is not signed by a CA in ca.pem", k.dir)
	}
	if k.member != nil && publicKey(fresh.member.Leaf.RawSubjectPublicKeyInfo) != publicKey(k.member.Leaf.RawSubjectPublicKeyInfo) {
		return fmt.Errorf("reload the certificates: this member's key in %s has changed: the other members accept only the previous key", k.dir)
	}
	k.cas, k.member = fresh.cas, fresh.member
	k.serve(fresh.server)
	return nil
}
