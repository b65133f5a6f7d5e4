package main

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/internal/testrig/savedas"
)

const certHost = "api.example.test"

// issuer is a CA: either an operator's or the cluster's own.
type issuer struct{ cert, key []byte }

func newIssuer(t *testing.T) issuer {
	t.Helper()
	cert, key, err := pki.NewCA("test")
	if err != nil {
		t.Fatal(err)
	}
	return issuer{cert, key}
}

// certify writes a certificate for hosts and its key. The certificate is valid from one day before the given
// time.
func (i issuer) certify(t *testing.T, f certFiles, at time.Time, hosts ...string) {
	t.Helper()
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	asked := &x509.CertificateRequest{}
	for _, h := range hosts {
		if ip := net.ParseIP(h); ip != nil {
			asked.IPAddresses = append(asked.IPAddresses, ip)
		} else {
			asked.DNSNames = append(asked.DNSNames, h)
		}
	}
	csr, err := x509.CreateCertificateRequest(rand.Reader, asked, key)
	if err != nil {
		t.Fatal(err)
	}
	cert, err := pki.Certify(i.cert, i.key, pki.ServerRequest{CSR: pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE REQUEST", Bytes: csr})}, at)
	if err != nil {
		t.Fatal(err)
	}
	der, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		t.Fatal(err)
	}
	write(t, f.Cert, string(cert))
	write(t, f.Key, string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: der})))
}

func write(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func filesIn(dir string) certFiles {
	return certFiles{Cert: filepath.Join(dir, "api.pem"), Key: filepath.Join(dir, "api.key"), Host: certHost}
}

func TestAPICert_Invalid(t *testing.T) {
	now := time.Now()
	for name, c := range map[string]struct {
		spoil func(t *testing.T, ca issuer, f certFiles)
		want  string // in the error
		late  bool
	}{
		"the key is missing":         {func(t *testing.T, _ issuer, f certFiles) { os.Remove(f.Key) }, "no such file", false},
		"no certificate in the file": {func(t *testing.T, _ issuer, f certFiles) { write(t, f.Cert, "hello") }, "--api-cert", false},
		"for another host":           {func(t *testing.T, ca issuer, f certFiles) { ca.certify(t, f, now, "other.test", "192.0.2.7") }, "does not name " + certHost, false},
		"expired certificate":        {func(t *testing.T, ca issuer, f certFiles) { ca.certify(t, f, now.AddDate(-1, 0, 0), certHost) }, "expired at", true},
		"not yet valid":              {func(t *testing.T, ca issuer, f certFiles) { ca.certify(t, f, now.AddDate(1, 0, 0), certHost) }, "not valid before", true},
		"world-readable key":         {func(t *testing.T, _ issuer, f certFiles) { os.Chmod(f.Key, 0o644) }, "chmod o= ", false},
		"mismatched key": {func(t *testing.T, ca issuer, f certFiles) {
			ca.certify(t, certFiles{Cert: f.Cert + "2", Key: f.Key}, now, certHost)
		}, "does not match", false},
	} {
		t.Run(name, func(t *testing.T) {
			f, ca := filesIn(t.TempDir()), newIssuer(t)
			ca.certify(t, f, now, certHost)
			one := apiCertificate{certFiles: f}
			if err := one.Load(now); err != nil {
				t.Fatalf("valid certificate: %v", err)
			}
			c.spoil(t, ca, f)
			err := one.Load(now)
			if err == nil || !strings.Contains(err.Error(), c.want) || onlyOutOfDate(err) != c.late {
				t.Errorf("got %v, want %q in it", err, c.want)
			}
			if issues := one.Issues(now); len(issues) != 1 || !strings.Contains(issues[0], c.want) {
				t.Errorf("issues are %q", issues)
			}
		})
	}
}

func TestAPICert_AcceptsUTF16Files(t *testing.T) {
	f := filesIn(t.TempDir())
	newIssuer(t).certify(t, f, time.Now(), certHost)
	for _, path := range []string{f.Cert, f.Key} {
		text, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		write(t, path, string(savedas.PowerShell(string(text))))
	}
	if err := f.Check(); err != nil {
		t.Error(err)
	}
}

func TestAPICert_RefusesClientOnlyCertificate(t *testing.T) {
	c := &x509.Certificate{DNSNames: []string{certHost}, ExtKeyUsage: []x509.ExtKeyUsage{x509.ExtKeyUsageClientAuth}}
	if err := checkServerCert(c, certHost); err == nil || !strings.Contains(err.Error(), "serverAuth") {
		t.Errorf("got %v", err)
	}
}

func TestAPICert_ExpiryWarning(t *testing.T) {
	f, now := filesIn(t.TempDir()), time.Now()
	newIssuer(t).certify(t, f, now, certHost)
	one := apiCertificate{certFiles: f}
	if err := one.Load(now); err != nil {
		t.Fatal(err)
	}
	if issues := one.Issues(now); len(issues) != 0 {
		t.Errorf("issues of a new certificate: %q", issues)
	}
	if issues := one.Issues(now.AddDate(0, 0, 80)); len(issues) != 1 || !strings.Contains(issues[0], f.Cert) {
		t.Errorf("issues ten days before expiry: %q", issues)
	}
	if err := one.Load(now.AddDate(1, 0, 0)); !onlyOutOfDate(err) {
		t.Errorf("a year later: %v", err)
	}
	late := apiCertificate{certFiles: f}
	if err := late.Load(now.AddDate(1, 0, 0)); !onlyOutOfDate(err) || late.pair == nil {
		t.Errorf("an expired certificate must be served if there is no other: %v", err)
	}
}

func TestAPICert_Choose(t *testing.T) {
	dir, now := t.TempDir(), time.Now()
	f := filesIn(dir)
	own, cluster := newIssuer(t), newIssuer(t)
	own.certify(t, f, now, certHost, "127.0.0.1")
	clusters := certFiles{Cert: filepath.Join(dir, "server.pem"), Key: filepath.Join(dir, "server.key"), Host: "localhost"}
	cluster.certify(t, clusters, now, "localhost", "127.0.0.1")
	pair, err := clusters.read()
	if err != nil {
		t.Fatal(err)
	}
	shown := &apiCertificate{certFiles: f, Cluster: func(*tls.ClientHelloInfo) (*tls.Certificate, error) { return pair, nil }}
	if err := shown.Load(now); err != nil {
		t.Fatal(err)
	}
	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{GetCertificate: shown.Choose, NextProtos: []string{"http/1.1"}})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	go func() {
		for c, err := l.Accept(); err == nil; c, err = l.Accept() {
			go c.(*tls.Conn).Handshake()
		}
	}()
	for name, c := range map[string]struct {
		conf *tls.Config
		ca   issuer
	}{
		"by the host name":                                 {&tls.Config{ServerName: certHost}, own},
		"by an unknown name":                               {&tls.Config{ServerName: "balancer.test"}, own},
		"by a name only in the cluster certificate":        {&tls.Config{ServerName: "localhost"}, cluster},
		"by address, on this machine":                      {&tls.Config{ServerName: "127.0.0.1"}, cluster},
		"by host name, asking for the cluster certificate": {&tls.Config{ServerName: certHost, NextProtos: []string{pki.ProtocolCluster, "http/1.1"}}, cluster},
	} {
		t.Run(name, func(t *testing.T) {
			c.conf.InsecureSkipVerify = true // the certificate is checked below
			conn, err := tls.Dial("tcp", l.Addr().String(), c.conf)
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			ca, err := pki.ParseCertificate(c.ca.cert)
			if err != nil {
				t.Fatal(err)
			}
			if err := conn.ConnectionState().PeerCertificates[0].CheckSignatureFrom(ca); err != nil {
				t.Errorf("got the other CA's certificate: %v", err)
			}
		})
	}
}

func TestAPICert_SecretsIncludeSymlinkTargetDir(t *testing.T) {
	dir := t.TempDir()
	f := filesIn(dir)
	if got := f.Secrets(); !slices.Equal(got, []string{f.Key}) {
		t.Errorf("secrets of a file: %q", got)
	}
	if err := os.Symlink("../archive/api1.key", f.Key); err != nil {
		t.Fatal(err)
	}
	if got, want := f.Secrets(), []string{f.Key, filepath.Join(filepath.Dir(dir), "archive")}; !slices.Equal(got, want) {
		t.Errorf("secrets of a symlink: %q, want %q", got, want)
	}
}
