package e2e

import (
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"encoding/pem"
	"os"
	"path/filepath"
	"testing"
	"time"

	bolt "go.etcd.io/bbolt"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/store/fsm"
)

// expireCertificates signs the certificates of a stopped member again, with a validity that ended yesterday. Those
// of a saved cluster expire 90 days after it was saved, and its tests must not depend on the date.
func expireCertificates(t *testing.T, m *lab.Member) {
	ca := signingCA(t, m)
	for _, name := range []string{"member.pem", "server.pem"} {
		file := filepath.Join(m.Data(), "tls", name)
		leaf, chain := pem.Decode(must[[]byte](t)(os.ReadFile(file)))
		c := must[*x509.Certificate](t)(x509.ParseCertificate(leaf.Bytes))
		c.NotBefore, c.NotAfter = time.Now().AddDate(0, 0, -91), time.Now().AddDate(0, 0, -1)
		leaf.Bytes = must[[]byte](t)(x509.CreateCertificate(rand.Reader, c, ca.Leaf, c.PublicKey, ca.PrivateKey))
		check(t, os.WriteFile(file, append(pem.EncodeToMemory(leaf), chain...), 0o644))
	}
}

// signingCA reads the cluster's CA and its key from the records of a stopped voter.
func signingCA(t *testing.T, m *lab.Member) (ca tls.Certificate) {
	db := must[*bolt.DB](t)(bolt.Open(recordPaths(t, m)[0], 0, &bolt.Options{ReadOnly: true}))
	defer db.Close()
	check(t, db.View(func(tx *bolt.Tx) error {
		v := fsm.NewView(tx)
		record, err := v.Cluster()
		if err != nil {
			return err
		}
		if record.CAKey != nil { // until protocol level 6
			ca, err = tls.X509KeyPair(record.CACert, record.CAKey)
			return err
		}
		cas, err := fsm.Authorities(v)
		keys := must[*pki.Keys](t)(pki.OpenKeys(m.Data()))
		for _, c := range cas.Current.Copies {
			if c.Key == keys.MemberKey() {
				ca, err = tls.X509KeyPair(cas.Current.Cert, must[[]byte](t)(keys.Unseal(cas.Current.Cert, c.Sealed)))
			}
		}
		return err
	}))
	if ca.Leaf == nil {
		t.Fatalf("%s has no copy of the CA's key", m.Name)
	}
	return ca
}
