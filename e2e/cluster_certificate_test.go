package e2e

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/pem"
	"math/big"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

// ownCA is an operator's CA, unknown to the members, and the files of the certificate it signed.
type ownCA struct {
	cert              *x509.Certificate
	key               *ecdsa.PrivateKey
	file              string // the CA's certificate file
	certFile, keyFile string
}

func newOwnCA(t *testing.T, dir string) *ownCA {
	t.Helper()
	ca := &ownCA{file: filepath.Join(dir, "own-ca.pem"), certFile: filepath.Join(dir, "api.pem"), keyFile: filepath.Join(dir, "api.key")}
	ca.key = must[*ecdsa.PrivateKey](t)(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	template := &x509.Certificate{SerialNumber: big.NewInt(1), Subject: pkix.Name{CommonName: "own CA"}, NotBefore: time.Now().Add(-time.Hour),
		NotAfter: time.Now().AddDate(1, 0, 0), IsCA: true, BasicConstraintsValid: true, KeyUsage: x509.KeyUsageCertSign}
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, template, template, ca.key.Public(), ca.key))
	ca.cert = must[*x509.Certificate](t)(x509.ParseCertificate(der))
	ca.write(t, ca.file, "CERTIFICATE", der)
	return ca
}

func (ca *ownCA) write(t *testing.T, path, kind string, der []byte) {
	t.Helper()
	check(t, os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
}

// certify writes a certificate for localhost with the given serial number, and its key.
func (ca *ownCA) certify(t *testing.T, number int64) {
	t.Helper()
	key := must[*ecdsa.PrivateKey](t)(ecdsa.GenerateKey(elliptic.P256(), rand.Reader))
	der := must[[]byte](t)(x509.CreateCertificate(rand.Reader, &x509.Certificate{SerialNumber: big.NewInt(number), DNSNames: []string{"localhost"},
		NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().AddDate(0, 3, 0)}, ca.cert, key.Public(), ca.key))
	ca.write(t, ca.certFile, "CERTIFICATE", der)
	ca.write(t, ca.keyFile, "PRIVATE KEY", must[[]byte](t)(x509.MarshalPKCS8PrivateKey(key)))
}

// shown returns the serial number of the certificate that m presents for localhost, verified against this CA
// only.
func (ca *ownCA) shown(ctx context.Context, m *lab.Member) (int64, error) {
	roots := x509.NewCertPool()
	roots.AddCert(ca.cert)
	conn, err := (&tls.Dialer{Config: &tls.Config{ServerName: "localhost", RootCAs: roots}}).DialContext(ctx, "tcp", m.API)
	if err != nil {
		return 0, err
	}
	defer conn.Close()
	return conn.(*tls.Conn).ConnectionState().PeerCertificates[0].SerialNumber.Int64(), nil
}

// Clients trust the operator's CA. Migrations, joining members and the harness trust the cluster's CA.
func TestCertificate_RenewAndUpgrade(t *testing.T) {
	t.Parallel()
	var ca *ownCA
	c := newCluster(t, func(p *lab.Plan) {
		p.Size = 1
		p.Prepare = func(m *lab.Member) error {
			ca = newOwnCA(t, p.Dir)
			ca.certify(t, 10)
			m.Args = append(m.Args, "--advertise", "localhost", "--api-cert", ca.certFile, "--api-key", ca.keyFile)
			return nil
		}
	})
	ctx, m := testContext(t), c.Members[0]
	endpoint := "https://localhost:" + strings.Split(m.API, ":")[1]
	must[string](t)(c.CLI(ctx, m, "--endpoint", endpoint, "--ca-cert", ca.file, "info", "get"))
	shows := func(number int64) {
		t.Helper()
		check(t, lab.Until(ctx, "another certificate to be shown", func() (bool, error) {
			is, err := ca.shown(ctx, m)
			return is == number, err
		}))
	}

	check(t, os.WriteFile(ca.certFile, []byte("half of a certif"), 0o600))
	check(t, m.Signal(syscall.SIGHUP))
	check(t, lab.Until(ctx, "an issue about the file", func() (bool, error) {
		said, err := c.CLI(ctx, m, "info", "get", "-o", "json")
		return strings.Contains(said, "from before the last reload") && strings.Contains(said, ca.certFile), err
	}))
	shows(10)
	ca.certify(t, 11)
	check(t, m.Signal(syscall.SIGHUP))
	shows(11)

	before := must[lab.Snapshot](t)(c.Look(ctx))
	check(t, c.Staged(ctx, m, migrating(t, v110, "item-form-0")))
	check(t, c.Run(ctx, m, quick))
	if end := followed(t, c); end.Status != "finished" || !end.Completed {
		t.Fatalf("the upgrade ended %+v", end)
	}
	runs(t, c, before, v110, samePID)
	shows(11)

	joiner := furtherOf(t, c, v110)
	check(t, c.Invite(ctx, joiner))
	joiner.Args = append(joiner.Args, "--join", endpoint)
	check(t, joiner.Start())
	check(t, joiner.AwaitReady(ctx))
	a, err := c.Do(ctx, joiner, get("/api/v3/info"))
	answered(t, a, err, http.StatusOK)
}
