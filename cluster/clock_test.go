package cluster

import (
	"crypto/tls"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
)

const day = 24 * time.Hour

// A member's clock is off by more than a certificate's lifetime. The member keeps working, does not renew
// with the wrong time, and reports the skew.
func TestClock_FollowsMajority(t *testing.T) {
	t.Parallel()
	for _, ahead := range []time.Duration{100 * day, -100 * day} {
		h := newCluster(t, 3)
		m := h.members[2]
		m.stop()
		until := certificate(t, m.keys, "member").Leaf.NotAfter
		m.ahead = ahead
		m.start(Config{})

		m.node.checkClock(h.ctx())
		must(t, m.node.renewCertificates(h.ctx()))

		m.write("through " + ahead.String())
		if now := certificate(t, m.keys, "member").Leaf.NotAfter; !now.Equal(until) {
			t.Errorf("%s ahead: the certificate was renewed: expiry %s, want %s", ahead, now, until)
		}
		where := "2400 h ahead of that of n1, n2"
		if ahead < 0 {
			where = "2400 h behind that of n1, n2"
		}
		if issues := strings.Join(m.node.Issues(), "\n"); !strings.Contains(issues, where) {
			t.Errorf("%s ahead: its issues are %q", ahead, issues)
		}
		h.members[0].node.checkClock(h.ctx())
		if issues := h.members[0].node.Issues(); len(issues) > 0 {
			t.Errorf("%s ahead: a member with a correct clock reports %q", ahead, issues)
		}

		m.keys.Clock.Wall = nil // the clock is corrected
		m.write("again, through " + ahead.String())
		m.node.checkClock(h.ctx())
		if issues := m.node.Issues(); len(issues) > 0 {
			t.Errorf("issues after correcting the clock: %q", issues)
		}
	}
}

// The TheseusCertificateExpires alert fires two weeks before expiry. Operators cannot renew these
// certificates, so the member must renew them before the alert fires.
func TestRenew_BeforeExpiryAlert(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.stop()
	m.ahead = 80 * day
	m.start(Config{})
	must(t, m.node.renewCertificates(h.ctx()))

	ends := m.keys.Ends()
	for what, at := range ends {
		if left := at.Sub(m.keys.Clock.Now()); left < 14*day {
			t.Errorf("the certificate %s expires in %s", what, left)
		}
	}
	if _, there := ends["api"]; !there {
		t.Errorf("the API certificate is missing: %v", ends)
	}
}

// certificate loads a member's "member" or "server" certificate from disk.
func certificate(t *testing.T, k *pki.Keys, name string) tls.Certificate {
	t.Helper()
	file := filepath.Join(filepath.Dir(k.CAFile()), name)
	c, err := tls.LoadX509KeyPair(file+".pem", file+".key")
	must(t, err)
	return c
}
