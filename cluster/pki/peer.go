package pki

import (
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
	"time"
)

// Peer identifies the other end of a member-port connection.
type Peer struct {
	ID       string
	Protocol string
	Stranger *KeyError // set if the peer did not present a member's key
}

// KeyError reports a certificate whose key is not the recorded key of the member that it names.
type KeyError struct {
	Member string
	Other  bool // true if a different key is recorded; false if none is
}

func (e *KeyError) Error() string {
	if e.Other {
		return fmt.Sprintf("member %s presented a key that differs from its recorded key: restore tls/member.key in its data directory; "+
			"if that is lost, remove the member with `theseus system ha remove %s`, and start it with an empty data directory and a join token", e.Member, e.Member)
	}
	return e.Member + " is not a member, and no join token was used for it: to join it needs an empty data directory and a join token"
}

// Known returns a member's recorded public key. If there is none, it returns "", and ca reports whether a
// certificate from the cluster's CA is accepted instead.
type Known func(id string) (key string, ca bool)

// Vouch trusts a key that another member reported, until the local records have one for that ID.
func (k *Keys) Vouch(id, key string) {
	if key == "" {
		return
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.vouched == nil {
		k.vouched = map[string]string{}
	}
	k.vouched[id] = key
}

func (k *Keys) keyOf(id string) (key string, ca bool) {
	if k.Known == nil {
		return "", true
	}
	if key, ca = k.Known(id); key != "" {
		return key, false
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.vouched[id], ca
}

// identify returns the member ID in a certificate chain. If a key is recorded for that ID, only the key is
// checked, not the signer or the dates. Otherwise the chain must lead to the cluster's CA, and the cluster
// must still accept that kind of authentication.
func (k *Keys) identify(chain []*x509.Certificate, roots *x509.CertPool, as x509.ExtKeyUsage, at func(*x509.Certificate) time.Time) (id string, stranger *KeyError, err error) {
	if len(chain) == 0 {
		return "", nil, errors.New("no certificate was sent")
	}
	if id, err = memberID(chain[0]); err != nil {
		return "", nil, err
	}
	key, ca := k.keyOf(id)
	switch {
	case key != "" && key == publicKey(chain[0].RawSubjectPublicKeyInfo):
		return id, nil, nil
	case key != "" || !ca:
		return id, &KeyError{Member: id, Other: key != ""}, nil
	}
	return id, nil, verifyChain(chain, roots, as, at)
}

// publicKey encodes a public key as it is stored in the records. The result does not depend on the
// certificate.
func publicKey(der []byte) string { return base64.StdEncoding.EncodeToString(der) }
