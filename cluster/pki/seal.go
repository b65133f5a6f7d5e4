package pki

import (
	"crypto/ecdsa"
	"crypto/hpke"
	"crypto/x509"
	"encoding/base64"
	"errors"
	"fmt"
)

// Seal encrypts a CA's private key (PEM) to a member's recorded public key. The result is bound to the CA's
// certificate (PEM), so one CA's copy cannot be substituted for another's.
func Seal(caPEM, keyPEM []byte, to string) ([]byte, error) {
	public, err := readPublic(to)
	if err != nil {
		return nil, fmt.Errorf("seal the CA's key: %w", err)
	}
	sealed, err := hpke.Seal(public, hpke.HKDFSHA256(), hpke.AES256GCM(), sealedFor(caPEM), keyPEM)
	if err != nil {
		return nil, fmt.Errorf("seal the CA's key: %w", err)
	}
	return sealed, nil
}

func sealedFor(caPEM []byte) []byte { return append([]byte("theseus CA key\n"), caPEM...) }

func readPublic(onRecord string) (hpke.PublicKey, error) {
	der, err := base64.StdEncoding.DecodeString(onRecord)
	if err != nil {
		return nil, err
	}
	public, err := x509.ParsePKIXPublicKey(der)
	if err != nil {
		return nil, err
	}
	ec, ok := public.(*ecdsa.PublicKey)
	if !ok {
		return nil, fmt.Errorf("a member has a %T, not an ECDSA key", public)
	}
	exchange, err := ec.ECDH()
	if err != nil {
		return nil, err
	}
	return hpke.NewDHKEMPublicKey(exchange)
}

// Unseal decrypts a CA's private key (PEM) that was sealed for this member.
func (k *Keys) Unseal(caPEM, sealed []byte) ([]byte, error) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.member == nil {
		return nil, errors.New("unseal the CA's key: this member has no key yet")
	}
	own, ok := k.member.PrivateKey.(*ecdsa.PrivateKey)
	if !ok {
		return nil, fmt.Errorf("unseal the CA's key: this member has a %T, not an ECDSA key", k.member.PrivateKey)
	}
	exchange, err := own.ECDH()
	if err != nil {
		return nil, fmt.Errorf("unseal the CA's key: %w", err)
	}
	private, err := hpke.NewDHKEMPrivateKey(exchange)
	if err != nil {
		return nil, fmt.Errorf("unseal the CA's key: %w", err)
	}
	key, err := hpke.Open(private, hpke.HKDFSHA256(), hpke.AES256GCM(), sealedFor(caPEM), sealed)
	if err != nil {
		return nil, fmt.Errorf("unseal the CA's key: %w", err)
	}
	return key, nil
}
