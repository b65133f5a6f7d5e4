package e2e

import (
	"crypto/x509"
	"os"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// Clients need the new CA before the old one is retired. No request fails.
func TestCA_RotationAndVoterRemoval(t *testing.T) {
	t.Parallel()
	c := newCluster(t, nil)
	ctx := testContext(t)
	out := followers(t, c)[1]
	rest := allBut(c, out)
	m, old := rest[0], c.CA
	cas := func(n int) {
		t.Helper()
		check(t, lab.Until(ctx, "all members to have taken the CAs", func() (bool, error) {
			var all []model.CA
			err := c.Get(ctx, m, "/api/v3/system/consensus/ca", &all)
			pending := 0
			for _, ca := range all {
				pending += len(ca.Pending)
			}
			return len(all) == n && pending == 0, err
		}))
	}

	load := must[*lab.Load](t)(c.StartWriters(ctx, loadPace))
	must[string](t)(c.CLI(ctx, m, "system", "ha", "rotate-ca"))
	cas(2)
	must[string](t)(c.CLI(ctx, m, "system", "ha", "remove", out.Name))
	check(t, out.Kill(ctx))
	cas(2)
	checkServedExcept(t, load, out, m)

	c.Members = rest
	if _, err := c.CLI(ctx, m, "system", "ha", "retire-ca"); err == nil {
		t.Error("retired the CA though the removed voter has the key of the next one")
	}
	must[string](t)(c.CLI(ctx, m, "system", "ha", "rotate-ca"))
	cas(2)
	file := filepath.Join(t.TempDir(), "ca.pem")
	check(t, os.WriteFile(file, []byte(must[string](t)(c.CLI(ctx, m, "system", "ha", "ca", "--pem"))), 0o600))
	c.CAFile, c.CA = file, must[*x509.CertPool](t)(lab.Trust(file))
	load = must[*lab.Load](t)(c.StartLoad(ctx, loadPace))
	must[string](t)(c.CLI(ctx, m, "system", "ha", "retire-ca"))
	cas(1)
	checkServedExcept(t, load, nil, m)

	c.CA = old
	if a, err := c.Do(ctx, m, get("/readyz")); err == nil {
		t.Errorf("a client that trusts the retired CA alone was answered %d", a.Status)
	}
	c.CA = must[*x509.CertPool](t)(lab.Trust(file))
}
