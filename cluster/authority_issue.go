package cluster

import (
	"context"
	"crypto"
	"crypto/x509"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// remoteSigner requests an API certificate from another member.
type remoteSigner func(pki.ServerRequest) (certified, error)

// certified holds an API certificate and the CA that signed it (PEM).
type certified struct {
	Certificate []byte `json:"certificate"`
	CA          []byte `json:"ca"`
}

// completeCertificates issues missing or mismatched certificates at startup. It renews nothing: renewal waits until the
// clock has been compared with the other members'.
func (c Config) completeCertificates() error { return c.issueCertificates(false, nil) }

// renewCertificates issues certificates that are missing, mismatched or due for renewal.
func (n *Node) renewCertificates(ctx context.Context) error {
	return n.issueCertificates(true, n.voterSigner(ctx))
}

func (c Config) issueCertificates(renew bool, others remoteSigner) error {
	var record model.Cluster
	var cas model.Authorities
	hosts := c.Hosts
	err := c.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil || record.CAKey != nil {
			return err
		}
		if cas, err = fsm.Authorities(v); err != nil {
			return err
		}
		if copyOf(cas.Current, c.Self.ID, c.Keys.MemberKey()) == nil {
			hosts, err = unclaimed(v, c.Self, hosts)
		}
		return err
	})
	switch {
	case errors.Is(err, fsm.ErrNotFound): // this member has not received the records yet
		return nil
	case err != nil:
		return err
	case record.CAKey != nil && renew:
		return c.Keys.Renew(record, c.Self, c.Hosts, c.Keys.Clock.Now())
	case record.CAKey != nil:
		return c.Keys.Complete(record, c.Self, c.Hosts)
	case cas.Number == 0: // in a new cluster, the CAs are committed just after the cluster record
		return nil
	}
	if err := c.Keys.Trust(c.Self.ID, cas.Trusted()); err != nil {
		return err
	}
	want, err := c.Keys.Wanted(cas.Current.Cert, c.Self.Name, hosts, renew)
	if err != nil || want == nil {
		return err
	}
	got, err := c.certify(cas.Current, *want)
	if errors.Is(err, errNoCopy) {
		if others == nil {
			return nil
		}
		got, err = others(*want)
	}
	if err != nil {
		return err
	}
	return c.Keys.Serve(got.CA, got.Certificate)
}

// foundingCommands returns the commands to commit after the cluster record when a cluster is created. They record this
// member's public key and a new API CA, whose private key only this member has.
func (c Config) foundingCommands(cluster string) ([]fsm.Command, error) {
	cert, key, err := pki.NewCA(cluster)
	if err != nil {
		return nil, err
	}
	if err := c.Keys.Begin(c.Self.ID); err != nil {
		return nil, err
	}
	own := c.Keys.MemberKey()
	sealed, err := pki.Seal(cert, key, own)
	if err != nil {
		return nil, err
	}
	return []fsm.Command{
		fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
			ID: c.Self.ID, Name: c.Self.Name, Raft: c.Self.Raft, Incarnation: c.Self.Incarnation, Key: own}}),
		fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: model.Authorities{Number: 1, Current: model.Authority{
			Cert: cert, Since: time.Now().UTC().Format(time.RFC3339), Copies: []model.KeyCopy{{Member: c.Self.ID, Key: own, Sealed: sealed}}}}}),
	}, nil
}

var errNoCopy = errors.New("this member has no copy of the API CA's key")

// copyOf returns the copy of a CA's key that is sealed for a member's public key, or nil.
func copyOf(a model.Authority, id, key string) []byte {
	for _, c := range a.Copies {
		if c.Member == id && c.Key == key {
			return c.Sealed
		}
	}
	return nil
}

// openCAKey decrypts this member's copy of a CA's private key.
func (c Config) openCAKey(a model.Authority) ([]byte, error) {
	sealed := copyOf(a, c.Self.ID, c.Keys.MemberKey())
	if sealed == nil {
		return nil, errNoCopy
	}
	return c.Keys.Unseal(a.Cert, sealed)
}

// Purposed creates a key with a certificate from the API CA that names a single purpose, given as a URI. Anyone
// with the CA certificate can verify the key's signatures. Only voters can create such a key.
func (n *Node) Purposed(purpose string) (key crypto.Signer, chain []*x509.Certificate, err error) {
	cas, err := fsm.Read(n.Store, fsm.Authorities)
	if err != nil {
		return nil, nil, err
	}
	ca, err := n.openCAKey(cas.Current)
	if err != nil {
		return nil, nil, err
	}
	return pki.Purposed(cas.Current.Cert, ca, purpose, n.Keys.Clock.Now())
}

func (c Config) certify(a model.Authority, r pki.ServerRequest) (certified, error) {
	key, err := c.openCAKey(a)
	if err != nil {
		return certified{}, err
	}
	cert, err := pki.Certify(a.Cert, key, r, c.Keys.Clock.Now())
	return certified{Certificate: cert, CA: a.Cert}, err
}

// voterSigner returns a remoteSigner that tries each of the other voters in turn.
func (n *Node) voterSigner(ctx context.Context) remoteSigner {
	return func(r pki.ServerRequest) (got certified, err error) {
		err = errNoCopy
		for _, s := range n.raft.Servers() {
			if !s.Voter || s.ID == n.Self.ID {
				continue
			}
			limited, cancel := context.WithTimeout(ctx, pki.HandshakeLimit)
			err = n.calls.Call(limited, s.ID, pathCertify, r, &got)
			cancel()
			if err == nil {
				return got, nil
			}
		}
		return got, fmt.Errorf("ask the voters for an API certificate: %w", err)
	}
}

// answerCertify signs an API certificate for the caller. It refuses a request that includes another
// member's host name.
func (n *Node) answerCertify(_ context.Context, peer string, r pki.ServerRequest) (any, error) {
	requested, err := r.Hosts()
	if err != nil {
		return nil, model.Problemf(model.Malformed, "sign an API certificate: %w", err)
	}
	var cas model.Authorities
	err = n.Store.View(func(v *fsm.View) error {
		m, err := v.Member(peer)
		if err != nil {
			return model.Problemf(model.Unavailable, "sign an API certificate: member %s is not in this member's records yet", peer)
		}
		allowed, err := unclaimed(v, m, requested)
		if err != nil {
			return err
		}
		if len(allowed) != len(requested) {
			return model.Problemf(model.Forbidden, "sign an API certificate for %s: some of the names %v belong to other members", m.Name, requested)
		}
		cas, err = fsm.Authorities(v)
		return err
	})
	if err != nil {
		return nil, err
	}
	return n.certify(cas.Current, r)
}

// unclaimed returns the host names that belong to m or to no member.
func unclaimed(v *fsm.View, m model.Member, hosts []string) (allowed []string, err error) {
	members, err := v.Members()
	if err != nil {
		return nil, err
	}
	own := append(hostNames(m), "localhost", "127.0.0.1")
	var claimed []string
	for _, other := range members {
		if other.ID != m.ID {
			claimed = append(claimed, hostNames(other)...)
		}
	}
	for _, h := range hosts {
		if slices.Contains(own, h) || !slices.Contains(claimed, h) {
			allowed = append(allowed, h)
		}
	}
	return allowed, nil
}

// hostNames returns a member's name and the hosts of its API and Raft addresses.
func hostNames(m model.Member) []string {
	places := []string{m.Name}
	for _, at := range []string{m.API, "https://" + m.Raft} {
		if u, err := url.Parse(at); err == nil {
			places = append(places, u.Hostname())
		}
	}
	return places
}
