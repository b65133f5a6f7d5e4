package cluster

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/base64"
	"encoding/pem"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// fileWith returns a file in dir that contains a private key (PEM) in any encoding, or "".
func fileWith(t *testing.T, dir string, key []byte) (where string) {
	t.Helper()
	block, _ := pem.Decode(key)
	private, err := x509.ParsePKCS8PrivateKey(block.Bytes)
	must(t, err)
	secret, err := private.(interface{ Bytes() ([]byte, error) }).Bytes()
	must(t, err)
	inRecords := base64.StdEncoding.EncodeToString(key)
	must(t, filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		raw, err := os.ReadFile(path)
		for _, form := range [][]byte{secret, key, []byte(inRecords)} {
			if bytes.Contains(raw, form) {
				where = path
			}
		}
		return err
	}))
	return where
}

func TestCAKey_NeverStoredInPlaintext(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	observer := h.observe("watcher")
	h.awaitKeyCopies(2)
	key, err := h.members[1].node.openCAKey(h.cas().Current)
	must(t, err)

	for _, m := range h.members {
		if where := fileWith(t, m.dir, key); where != "" {
			t.Errorf("%s has the plaintext key in %s", m.self.Name, where)
		}
	}
	if _, err := observer.node.openCAKey(h.cas().Current); err == nil {
		t.Error("an observer can decrypt the key")
	}

	must(t, os.WriteFile(filepath.Join(observer.dir, "leaked"), key, 0o600))
	if fileWith(t, observer.dir, key) == "" {
		t.Error("fileWith misses a plaintext key")
	}
}

// awaitKeyCopies waits until the given number of voters have a copy of the CA key.
func (h *harness) awaitKeyCopies(voters int) {
	h.t.Helper()
	eventually(h.t, "the voters have a copy of the key", func() error {
		if n := len(h.cas().Current.Copies); n != voters {
			return fmt.Errorf("%d copies", n)
		}
		return nil
	})
	h.sameRecords()
}

// serves returns an error if a client that trusts cas (PEM) rejects m's API certificate.
func (m *member) serves(cas []byte) error {
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(cas)
	c, err := tls.Dial("tcp", m.api.Listener.Addr().String(), &tls.Config{RootCAs: roots})
	if err == nil {
		c.Close()
	}
	return err
}

func (m *member) trusted() []byte {
	m.t.Helper()
	cas, err := os.ReadFile(m.keys.CAFile())
	must(m.t, err)
	return cas
}

// awaitTrust waits until a client that trusts cas accepts every running member, or rejects them all if serve
// is false.
func (h *harness) awaitTrust(serve bool, cas []byte) {
	h.t.Helper()
	eventually(h.t, "the client accepts or rejects all members", func() error {
		for _, m := range h.running() {
			if err := m.serves(cas); (err == nil) != serve {
				return fmt.Errorf("%s: %v", m.self.Name, err)
			}
		}
		return nil
	})
}

// awaitNext waits until there is a next CA that differs from all the given ones, and returns the CA bundle
// for clients.
func (h *harness) awaitNext(not ...[]byte) []byte {
	h.t.Helper()
	eventually(h.t, "there is a new CA", func() error {
		if next := h.cas().Next; next == nil || slices.ContainsFunc(not, func(c []byte) bool { return bytes.Equal(c, next.Cert) }) {
			return errors.New("no new CA")
		}
		return nil
	})
	return h.cas().Trusted()
}

func TestRotateCA_OldValidUntilRetired(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	one, away := h.members[0], h.members[2]
	before := one.trusted()
	if err := one.node.RetireCA(h.ctx()); model.KindOf(err) != model.Conflict {
		t.Errorf("retiring the only CA: got %v, want a conflict", err)
	}
	away.kill()

	must(t, h.members[1].node.RotateCA(h.ctx()))
	after := h.awaitNext()
	h.awaitTrust(true, before)
	h.awaitTrust(true, after)
	eventually(t, "tls/ca.pem has both CAs", func() error {
		if !bytes.Equal(one.trusted(), after) {
			return errors.New("tls/ca.pem differs")
		}
		return nil
	})

	must(t, one.node.RetireCA(h.ctx()))
	for _, m := range h.running() { // otherwise joiners would reject these members
		if err := m.serves(after[len(before):]); err != nil {
			t.Errorf("%s has no certificate of the new CA yet: %v", m.self.Name, err)
		}
	}
	h.awaitTrust(false, before)
	away.start(Config{}) // it missed the whole rotation
	h.sameRecords()
	h.awaitTrust(true, after)
	h.awaitTrust(false, before)
	h.join("n4")
}

func TestRemove_VoterTriggersNewCA(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	out := h.members[2]
	h.awaitKeyCopies(3)
	must(t, h.members[0].node.Remove(h.ctx(), out.self.Name))

	h.awaitNext()
	next := *h.cas().Next
	if _, err := out.node.openCAKey(next); err == nil || len(next.Copies) != 2 {
		t.Errorf("the removed member can read the new key; there are %d copies", len(next.Copies))
	}
	for _, m := range h.members[:2] {
		if _, err := m.node.openCAKey(next); err != nil {
			t.Errorf("%s: %v", m.self.Name, err)
		}
	}
}

// Only an operator replaces the next CA: clients may already trust it, and would reject its replacement.
func TestNextCA_KeptAfterVoterRemoval(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	n, out := h.members[0].node, h.members[2]
	h.awaitKeyCopies(3)
	must(t, n.RotateCA(h.ctx()))
	h.awaitNext()
	given := h.cas().Next.Cert
	must(t, n.Remove(h.ctx(), out.self.Name))

	if err := n.RetireCA(h.ctx()); model.KindOf(err) != model.Conflict || !strings.Contains(err.Error(), "rotate-ca") {
		t.Errorf("retiring with an exposed next CA: got %v, want a conflict", err)
	}
	all, err := n.CAs(h.ctx())
	must(t, err)
	if len(all) != 2 || all[1].Certificate != string(given) || !all[1].Exposed {
		t.Errorf("the CAs are %+v", all)
	}
	must(t, n.RotateCA(h.ctx()))
	h.awaitNext(given)
	if _, err := out.node.openCAKey(*h.cas().Next); err == nil {
		t.Error("the removed member can read the replacement CA's key")
	}
	must(t, n.RetireCA(h.ctx()))
}

// A member gets no certificate for another member's name. Otherwise an observer could impersonate any
// member's API.
func TestCertify_RefusesOtherMembersName(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	one, other := h.members[0], h.members[1]
	h.sameRecords()
	for host, may := range map[string]bool{one.self.Name: false, other.self.Name: true, "localhost": true, "a.third.name": true} {
		r, err := other.keys.Wanted(h.cas().Current.Cert, other.self.Name, []string{host}, false)
		must(t, err)
		err = other.node.Call(h.ctx(), one.self.ID, "/certify", r, nil)
		if may && err != nil || !may && model.KindOf(err) != model.Forbidden {
			t.Errorf("%s asks for %s: %v", other.self.Name, host, err)
		}
	}
}

// A single member that loses its key cannot sign with its CA, and creates a new one.
func TestCA_SingleMemberLosesKey(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m := h.members[0]
	m.kill()
	must(t, os.RemoveAll(filepath.Join(m.dir, "tls")))
	old, err := pki.OpenKeys(m.dir)
	must(t, err)
	m.keys = old
	m.start(Config{})
	eventually(t, "the API has a certificate again", func() error {
		if !m.keys.Serving() {
			return errors.New("no certificate")
		}
		return nil
	})
	h.join("n2")
}

func TestCA_NextCACreatedBeforeExpiry(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 1)
	m, old := h.members[0], h.cas()
	m.stop()
	m.ahead = 15 * 365 * 24 * time.Hour
	m.start(Config{})
	h.report(m) // triggers a check, as at a daemon's start; the next periodic one is in ten minutes

	h.awaitNext()
	if old.Next != nil || !bytes.Equal(h.cas().Current.Cert, old.Current.Cert) {
		t.Error("the current CA changed, or already had a successor")
	}
}

// A member may be elected before it gets its copy of the key. It then asks another voter for one.
func TestCAKey_LeaderFetchesMissingCopy(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	h.awaitKeyCopies(2)
	leader, cas := h.leader(), h.cas()
	key, err := leader.node.openCAKey(cas.Current)
	must(t, err)
	cas.Number++
	cas.Current.Copies = slices.DeleteFunc(cas.Current.Copies, func(c model.KeyCopy) bool { return c.Member == leader.self.ID })
	a, err := leader.node.Propose(h.ctx(), fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: cas}))
	must(t, errors.Join(err, a.Err()))

	h.sameRecords()
	h.awaitKeyCopies(2)
	if again, err := leader.node.openCAKey(h.cas().Current); err != nil || !bytes.Equal(again, key) {
		t.Errorf("the leader got a different key (error %v)", err)
	}
}
