package export

import (
	"bytes"
	"crypto"
	"crypto/sha256"
	"crypto/x509"
	"encoding/base64"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-jose/go-jose/v4"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// The code in receipt*.go defines the exported form of an upgrade receipt: a JSON Web Signature (RFC
// 7515) in JSON serialization. The cluster's CA certifies a key for that one receipt, and each
// receipt includes the digest of the previous one. The CA certificate is enough to verify it.

// ReceiptPurpose is the URI that marks a certificate as being only for signing receipts.
const ReceiptPurpose = "theseus:receipt"

// SignReceipt signs a receipt. chain starts with the certificate of key.
func SignReceipt(r model.Receipt, key crypto.Signer, chain []*x509.Certificate) (s model.SignedReceipt, err error) {
	var certificates []string
	for _, c := range chain {
		certificates = append(certificates, base64.StdEncoding.EncodeToString(c.Raw))
	}
	with := (&jose.SignerOptions{}).WithHeader("x5c", certificates)
	signer, err := jose.NewSigner(jose.SigningKey{Algorithm: jose.ES256, Key: key}, with)
	if err != nil {
		return s, fmt.Errorf("sign the receipt: %w", err)
	}
	payload, err := json.Marshal(r)
	if err != nil {
		return s, fmt.Errorf("sign the receipt: %w", err)
	}
	signed, err := signer.Sign(payload)
	if err != nil {
		return s, fmt.Errorf("sign the receipt: %w", err)
	}
	return s, json.Unmarshal([]byte(signed.FullSerialize()), &s)
}

// ReceiptDigest returns the hash of a receipt, which the next receipt records.
func ReceiptDigest(s model.SignedReceipt) string {
	sum := sha256.Sum256([]byte(s.Protected + "." + s.Payload + "." + s.Signature))
	return "sha256:" + hex.EncodeToString(sum[:])
}

// ReadReceipt parses a receipt without verifying its signature.
func ReadReceipt(raw []byte) (s model.SignedReceipt, err error) {
	if err := strictjson.Decode(raw, &s); err != nil {
		return s, fmt.Errorf("this is not a receipt: %w", err)
	}
	var given bytes.Buffer
	if err := json.Compact(&given, raw); err != nil {
		return s, fmt.Errorf("this is not a receipt: %w", err)
	}
	again, err := json.Marshal(s)
	if err == nil && !bytes.Equal(given.Bytes(), again) { // for example, a field name in a different case
		err = errors.New("its JSON differs from the form that a cluster writes")
	}
	for _, part := range []string{s.Protected, s.Payload, s.Signature} {
		if _, wrong := base64.RawURLEncoding.Strict().DecodeString(part); err == nil {
			err = wrong
		}
	}
	if err != nil {
		return s, fmt.Errorf("the receipt was changed: %w", err)
	}
	return s, nil
}

// UnknownCAError is returned for a receipt whose key is not certified by any of the given CAs.
type UnknownCAError struct{ Reason string }

func (e *UnknownCAError) Error() string {
	return "the receipt is not certified by any of these CAs, or was changed: " + e.Reason
}

// VerifyReceipt checks a receipt's signature against the CA certificates (PEM) in cas, and returns its content.
func VerifyReceipt(s model.SignedReceipt, cas []byte) (r model.Receipt, err error) {
	roots := x509.NewCertPool()
	if !roots.AppendCertsFromPEM(cas) {
		return r, errors.New("there is no CA certificate (PEM) to verify the receipt with")
	}
	raw, err := json.Marshal(s)
	if err != nil {
		return r, err
	}
	signed, err := jose.ParseSignedJSON(string(raw), []jose.SignatureAlgorithm{jose.ES256})
	if err != nil {
		return r, fmt.Errorf("the receipt was changed: %w", err)
	}
	if err := strictjson.Known(signed.UnsafePayloadWithoutVerification(), &r); err != nil {
		return model.Receipt{}, fmt.Errorf("the receipt was changed, or is of a later version: %w", err)
	}
	at, err := time.Parse(time.RFC3339, r.Signed)
	if err != nil {
		return model.Receipt{}, fmt.Errorf("the receipt was changed: %w", err)
	}
	key, err := signerOf(signed.Signatures[0].Protected, roots, at)
	if err != nil {
		return model.Receipt{}, err
	}
	if _, err := signed.Verify(key); err != nil {
		return model.Receipt{}, errors.New("the receipt was changed: its signature does not match")
	}
	if work, has := signed.Signatures[0].Protected.ExtraHeaders[workHeader].(string); has {
		if err := joinWork(&r, work); err != nil {
			return model.Receipt{}, fmt.Errorf("read the receipt's header %s: %w", workHeader, err)
		}
	}
	return r, nil
}

// signerOf returns the signing key, if a CA had certified it for receipts at the time of signing.
func signerOf(h jose.Header, roots *x509.CertPool, at time.Time) (crypto.PublicKey, error) {
	chains, err := h.Certificates(x509.VerifyOptions{Roots: roots, CurrentTime: at, KeyUsages: []x509.ExtKeyUsage{x509.ExtKeyUsageAny}})
	if err != nil {
		return nil, &UnknownCAError{err.Error()}
	}
	leaf := chains[0][0]
	for _, u := range leaf.URIs {
		if u.String() == ReceiptPurpose {
			return leaf.PublicKey, nil
		}
	}
	return nil, errors.New("the receipt was signed with a key that is not for receipts")
}

// link is a receipt in a chain.
type link struct {
	receipt model.Receipt
	digest  string
}

// CheckReceiptChain returns an error unless each receipt records the digest of its predecessor, where both are in all. It
// returns the number of pairs that it verified. all is keyed by digest.
func CheckReceiptChain(all map[string]model.Receipt) (linked int, err error) {
	var links []link
	for digest, r := range all {
		links = append(links, link{r, digest})
	}
	slices.SortFunc(links, func(a, b link) int { return a.receipt.Number - b.receipt.Number })
	for i, next := range links[min(1, len(links)):] {
		before := links[i]
		switch {
		case before.receipt.Cluster != next.receipt.Cluster:
			return 0, errors.New("the receipts are from different clusters")
		case before.receipt.Number == next.receipt.Number:
			return 0, fmt.Errorf("there are two receipts with the number %d", next.receipt.Number)
		case before.receipt.Number+1 != next.receipt.Number:
			continue
		case before.digest != next.receipt.Previous:
			return 0, fmt.Errorf("receipt %d is not the predecessor of receipt %d: one of them was replaced", before.receipt.Number, next.receipt.Number)
		}
		linked++
	}
	return linked, nil
}
