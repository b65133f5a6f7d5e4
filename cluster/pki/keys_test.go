package pki

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func TestRenew_OnlyWhenNeeded(t *testing.T) {
	dir := t.TempDir()
	k, err := OpenKeys(dir)
	must(t, err)
	cert, key, err := NewCA("c")
	must(t, err)
	record, self, now := model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "id", Name: "n1"}, time.Now()
	serial := func() string { return k.member.Leaf.SerialNumber.String() + k.server.Leaf.SerialNumber.String() }
	renew := func(hosts []string, at time.Time) {
		t.Helper()
		must(t, k.Renew(record, self, hosts, at))
	}
	renew([]string{"a", "127.0.0.1"}, now)
	first := serial()
	renew([]string{"127.0.0.1", "a"}, now.Add(59*24*time.Hour))
	if serial() != first {
		t.Error("renewed with more than a third of its life left")
	}
	if k, err = OpenKeys(dir); err != nil || serial() != first {
		t.Errorf("the certificates changed after reopening: %v", err)
	}
	renew([]string{"a", "127.0.0.1"}, now.Add(61*24*time.Hour))
	second := serial()
	renew([]string{"b"}, now.Add(61*24*time.Hour))
	if second == first || serial() == second {
		t.Error("not renewed for age, or not for another host")
	}
	third := serial()
	record.CACert, record.CAKey, err = NewCA("c")
	must(t, err)
	renew([]string{"b"}, now.Add(61*24*time.Hour))
	if serial() == third {
		t.Error("not renewed for another CA")
	}
	if len(k.server.Certificate) != 2 {
		t.Error("the API does not present its CA")
	}
	for _, name := range []string{"member.key", "server.key"} {
		info, err := os.Stat(k.path(name))
		must(t, err)
		if info.Mode().Perm() != 0o600 {
			t.Errorf("%s has mode %v", name, info.Mode())
		}
	}
}

// A failed renewal keeps the old certificate. The disk may be full only briefly, and without a certificate
// the member could not reach the others.
func TestRenew_FailureKeepsCertificate(t *testing.T) {
	k, err := OpenKeys(t.TempDir())
	must(t, err)
	cert, key, err := NewCA("c")
	must(t, err)
	record, self, now := model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "id", Name: "n1"}, time.Now()
	must(t, k.Renew(record, self, nil, now))
	must(t, os.Remove(k.path("member.pem")))
	must(t, os.Mkdir(k.path("member.pem"), 0o755)) // a directory makes the write fail

	if err := k.Renew(record, self, nil, now.Add(61*day)); err == nil {
		t.Fatal("Renew succeeded, want an error")
	}
	_, err = k.trust()
	must(t, err)
}

// A member certificate must hold no host name. Otherwise any joiner, since each gets such a certificate,
// could impersonate any member's API.
func TestMemberCertificate_NoHostNames(t *testing.T) {
	k, err := OpenKeys(t.TempDir())
	must(t, err)
	cert, key, err := NewCA("c")
	must(t, err)
	must(t, k.Renew(model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "id", Name: "n1"}, []string{"n1", "localhost", "127.0.0.1"}, time.Now()))
	csr, err := k.Request("id")
	must(t, err)
	req, err := ReadRequest(csr)
	must(t, err)
	issued, err := IssueMember(cert, key, "id", req.Public)
	must(t, err)
	enrolled, err := ParseCertificate(issued)
	must(t, err)
	ca, err := ParseCertificate(cert)
	must(t, err)
	for what, c := range map[string]*x509.Certificate{"renewed": k.member.Leaf, "enrolled": enrolled} {
		if len(c.DNSNames)+len(c.IPAddresses) > 0 || c.VerifyHostname("127.0.0.1") == nil || c.VerifyHostname("localhost") == nil {
			t.Errorf("%s: the certificate names %v %v", what, c.DNSNames, c.IPAddresses)
		}
		if err := verifyFingerprint([]*x509.Certificate{c, ca}, fingerprint(ca)); err == nil {
			t.Errorf("%s: VerifyFingerprint accepts a member certificate", what)
		}
	}
	api := k.server.Leaf
	if err := errors.Join(api.VerifyHostname("127.0.0.1"), api.VerifyHostname("localhost"), verifyFingerprint([]*x509.Certificate{api, ca}, fingerprint(ca))); err != nil {
		t.Errorf("the API: %v", err)
	}
}

func TestServerCertificate_WaitsAtStart(t *testing.T) {
	k, err := OpenKeys(t.TempDir())
	must(t, err)
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetCertificate: k.ServerCertificate})
	must(t, err)
	defer l.Close()
	served := make(chan error, 1)
	go func() {
		c, err := l.Accept()
		if err == nil {
			err = c.(*tls.Conn).Handshake()
			c.Close()
		}
		served <- err
	}()
	dialled := make(chan error, 1)
	go func() {
		c, err := tls.Dial("tcp", l.Addr().String(), &tls.Config{InsecureSkipVerify: true})
		if err == nil {
			c.Close()
		}
		dialled <- err
	}()
	cert, key, err := NewCA("c")
	must(t, err)
	must(t, k.Renew(model.Cluster{CACert: cert, CAKey: key}, model.Member{ID: "id", Name: "n1"}, []string{"127.0.0.1"}, time.Now()))
	must(t, <-dialled)
	must(t, <-served)
	if c, err := k.ServerCertificate(&tls.ClientHelloInfo{ServerName: "127.0.0.1"}); err != nil || c != k.server {
		t.Errorf("ServerCertificate without a connection: %v", err) // as GET /api/v3/system/cert does
	}
}
