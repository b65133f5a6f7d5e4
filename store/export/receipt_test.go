package export

import (
	"crypto"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/base64"
	"encoding/json"
	"encoding/pem"
	"errors"
	"math/big"
	"net/url"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
)

// authority is a stand-in for a cluster's CA.
type authority struct {
	t    *testing.T
	cert *x509.Certificate
	key  *ecdsa.PrivateKey
}

func (a authority) pem() []byte {
	return pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: a.cert.Raw})
}

func newAuthority(t *testing.T) authority {
	a := authority{t: t}
	a.cert, a.key = a.issue(&x509.Certificate{IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign, NotAfter: signed.AddDate(20, 0, 0)})
	return a
}

var signed = time.Date(2026, 11, 21, 18, 40, 0, 0, time.UTC)

func (a authority) issue(c *x509.Certificate) (*x509.Certificate, *ecdsa.PrivateKey) {
	a.t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		a.t.Fatal(err)
	}
	c.SerialNumber, c.NotBefore, c.Subject = big.NewInt(1), signed.Add(-time.Hour), pkix.Name{CommonName: "test"}
	parent, by := a.cert, a.key
	if parent == nil {
		parent, by = c, key
	}
	der, err := x509.CreateCertificate(rand.Reader, c, parent, key.Public(), by)
	if err != nil {
		a.t.Fatal(err)
	}
	cert, err := x509.ParseCertificate(der)
	if err != nil {
		a.t.Fatal(err)
	}
	return cert, key
}

// sign signs with a key that is certified for a purpose.
func (a authority) sign(r model.Receipt, purpose string) model.SignedReceipt {
	a.t.Helper()
	cert, key := a.issue(&x509.Certificate{NotAfter: signed.AddDate(0, 3, 0), URIs: []*url.URL{{Scheme: "theseus", Opaque: purpose}}})
	s, err := SignReceipt(r, crypto.Signer(key), []*x509.Certificate{cert})
	if err != nil {
		a.t.Fatal(err)
	}
	return s
}

func receipt(number int, previous string) model.Receipt {
	return model.Receipt{Number: number, Previous: previous, Cluster: "c", Signed: signed.Format(time.RFC3339), Upgrade: "u1", From: "1.0.0", To: "1.1.0",
		Members: []model.ReceiptMember{{ID: "1", Name: "n1", Out: "312ms", Probes: 7}}}
}

func read(t *testing.T, raw []byte, a authority) (r model.Receipt, err error) {
	t.Helper()
	s, err := ReadReceipt(raw)
	if err != nil {
		return r, err
	}
	return VerifyReceipt(s, a.pem())
}

func TestVerify_NeedsOnlyCACertificate(t *testing.T) {
	a := newAuthority(t)
	want := receipt(1, "")
	raw, err := json.MarshalIndent(a.sign(want, "receipt"), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	got, err := read(t, append(raw, '\n'), a)
	if diff := cmp.Diff(want, got); diff != "" || err != nil {
		t.Errorf("%v: %s", err, diff)
	}
	if _, err := read(t, raw, newAuthority(t)); !errors.As(err, new(*UnknownCAError)) {
		t.Errorf("with the CA of another cluster: %v", err)
	}
	if _, err := VerifyReceipt(a.sign(want, "member:n1"), a.pem()); err == nil || !strings.Contains(err.Error(), "not for receipts") {
		t.Errorf("signed with a key for something else: %v", err)
	}
}

func TestVerify_DetectsFlippedBits(t *testing.T) {
	a := newAuthority(t)
	raw, err := json.MarshalIndent(a.sign(receipt(1, ""), "receipt"), "", "  ")
	if err != nil {
		t.Fatal(err)
	}
	for i := range raw {
		for _, bit := range []byte{1, 0x20} { // 0x20 flips the case of a letter
			raw[i] ^= bit
			if _, err := read(t, raw, a); err == nil {
				t.Errorf("byte %d changed from %q to %q without an error", i, raw[i]^bit, raw[i])
			}
			raw[i] ^= bit
		}
	}
}

func TestChain_ReplacedReceipt(t *testing.T) {
	a := newAuthority(t)
	first := a.sign(receipt(1, ""), "receipt")
	second, fourth := receipt(2, ReceiptDigest(first)), receipt(4, "sha256:of the third")
	all := map[string]model.Receipt{ReceiptDigest(first): receipt(1, ""), "b": second, "d": fourth}
	if linked, err := CheckReceiptChain(all); linked != 1 || err != nil {
		t.Errorf("%d are linked: %v", linked, err)
	}
	other := a.sign(receipt(1, ""), "receipt") // same content, different signature
	if _, err := CheckReceiptChain(map[string]model.Receipt{ReceiptDigest(other): receipt(1, ""), "b": second}); err == nil || !strings.Contains(err.Error(), "replaced") {
		t.Errorf("replaced receipt: %v", err)
	}
	foreign := second
	foreign.Cluster = "another"
	if _, err := CheckReceiptChain(map[string]model.Receipt{"a": receipt(1, ""), "b": foreign}); err == nil {
		t.Error("receipts of two clusters are accepted as a chain")
	}
}

func TestSign_WorkInPayload(t *testing.T) {
	a, want := newAuthority(t), receipt(1, "")
	want.Members[0].Host = &model.HostWork{Packages: []model.PackageChange{{Name: "kv", SecurityUnknown: true}}, Stale: []string{"ssh"}}
	s := a.sign(want, "receipt")
	payload, err := base64.RawURLEncoding.DecodeString(s.Payload)
	if err != nil || !strings.Contains(string(payload), `"stale":["ssh"]`) {
		t.Errorf("the payload is %s: %v", payload, err)
	}
	got, err := VerifyReceipt(s, a.pem())
	if diff := cmp.Diff(want, got); diff != "" || got.Members[0].Host.Stale == nil {
		t.Error(diff, err)
	}
}

// testdata/level12.json was signed by release 1.7, which put a part of each host's work into a header.
func TestVerify_WorkInHeader(t *testing.T) {
	raw, err := os.ReadFile("testdata/level12.json")
	ca, caErr := os.ReadFile("testdata/level12-ca.pem")
	if err := errors.Join(err, caErr); err != nil {
		t.Fatal(err)
	}
	s, err := ReadReceipt(raw)
	if err != nil {
		t.Fatal(err)
	}
	got, err := VerifyReceipt(s, ca)
	if err != nil {
		t.Fatal(err)
	}
	want := &model.HostWork{Packages: []model.PackageChange{{Name: "kv", SecurityUnknown: true}}, Stale: []string{"ssh"}}
	if diff := cmp.Diff(want, got.Members[0].Host); diff != "" {
		t.Error(diff)
	}
}
