package cluster

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/tls"
	"io"
	"strings"
	"testing"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// cas returns the API CAs in the first member's records.
func (h *harness) cas() (all model.Authorities) {
	h.t.Helper()
	must(h.t, h.members[0].store.View(func(v *fsm.View) (err error) {
		all, err = fsm.Authorities(v)
		return err
	}))
	return all
}

// forged returns a certificate with a member's ID and a different key, signed by the real CA.
func (h *harness) forged(id string) tls.Certificate {
	h.t.Helper()
	cas := h.cas()
	ca, err := h.members[0].node.openCAKey(cas.Current)
	must(h.t, err)
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	must(h.t, err)
	raw, err := pki.IssueMember(cas.Current.Cert, ca, id, key.Public())
	must(h.t, err)
	leaf, err := pki.ParseCertificate(raw)
	must(h.t, err)
	return tls.Certificate{Certificate: [][]byte{leaf.Raw}, PrivateKey: key, Leaf: leaf}
}

func TestAuth_CAKeyGrantsNoMembership(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	h.sameRecords()
	one, other := h.members[0], h.members[1]
	stolen := h.forged(other.self.ID)

	for _, protocol := range []string{port.ProtocolRaft, port.ProtocolCall} {
		c, err := tls.Dial("tcp", one.self.Raft, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{protocol}, Certificates: []tls.Certificate{stolen}})
		must(t, err)
		c.Write([]byte("POST /ping HTTP/1.1\r\nHost: x\r\nContent-Length: 2\r\n\r\n{}"))
		answer, _ := io.ReadAll(c)
		if response := string(answer); response != "" && !strings.Contains(response, "presented a key that differs from its recorded key") {
			t.Errorf("%s: got the response %q", protocol, response)
		}
		c.Close()
	}
	const refusal = "refused a client that claims a member's ID without its key"
	eventually(t, "the refusal is logged", func() error { return atLeast(1, h.log.count(refusal)) })
	if h.log.count(refusal) != 1 {
		t.Error("want exactly one log line about the refusal")
	}

	l, err := tls.Listen("tcp", "127.0.0.1:0", &tls.Config{Certificates: []tls.Certificate{stolen}, NextProtos: []string{port.ProtocolCall}})
	must(t, err)
	defer l.Close()
	go func() {
		if c, err := l.Accept(); err == nil {
			c.(*tls.Conn).Handshake()
		}
	}()
	if _, err := one.keys.Dial(h.ctx(), l.Addr().String(), port.ProtocolCall, other.self.ID); err == nil || !strings.Contains(err.Error(), "presented a key that differs from its recorded key") {
		t.Errorf("dialing the impostor: got %v, want a key error", err)
	}
}

// The returning member's log has no record of the new leader or of that leader's key.
func TestFollow_LeaderJoinedWhileDown(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 3)
	h.sameRecords()
	away := h.members[2]
	away.kill()
	h.join("n4")
	must(t, h.members[0].node.HandOver(h.ctx(), "n4"))

	away.start(Config{})

	away.write("through the one that was away")
	if leader := h.leader().self.Name; leader != "n4" {
		t.Errorf("%s leads, want n4, which the returning member did not know", leader)
	}
}
