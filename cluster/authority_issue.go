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
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// Issuer issues the certificates that a member can get without contacting other members.
type Issuer struct {
	Store *store.Store
	Keys  *pki.Keys
	Self  model.Member
	Hosts []string // names and addresses for the API certificate
}

// remoteSigner requests an API certificate from another member.
type remoteSigner func(pki.ServerRequest) (certified, error)

// certified holds an API certificate and the CA that signed it (PEM).
type certified struct {
	Certificate []byte `json:"certificate"`
	CA          []byte `json:"ca"`
}

// Complete issues missing or mismatched certificates at startup. It renews nothing: renewal waits until the
// clock has been compared with the other members'.
func (i Issuer) Complete() error { return i.issue(false, nil) }

// Renew issues certificates that are missing, mismatched or due for renewal.
func (a *Authority) Renew(ctx context.Context) error { return a.issue(true, a.voterSigner(ctx)) }

func (i Issuer) issue(renew bool, others remoteSigner) error {
	var record model.Cluster
	var cas model.Authorities
	hosts := i.Hosts
	err := i.Store.View(func(v *fsm.View) (err error) {
		if record, err = v.Cluster(); err != nil || record.CAKey != nil {
			return err
		}
		if cas, err = fsm.Authorities(v); err != nil {
			return err
		}
		if copyOf(cas.Current, i.Self.ID, i.Keys.MemberKey()) == nil {
			hosts, err = unclaimed(v, i.Self, hosts)
		}
		return err
	})
	switch {
	case errors.Is(err, fsm.ErrNotFound): // this member has not received the records yet
		return nil
	case err != nil:
		return err
	case record.CAKey != nil && renew:
		return i.Keys.Renew(record, i.Self, i.Hosts, i.Keys.Clock.Now())
	case record.CAKey != nil:
		return i.Keys.Complete(record, i.Self, i.Hosts)
	case cas.Number == 0: // in a new cluster, the CAs are committed just after the cluster record
		return nil
	}
	if err := i.Keys.Trust(i.Self.ID, cas.Trusted()); err != nil {
		return err
	}
	want, err := i.Keys.Wanted(cas.Current.Cert, i.Self.Name, hosts, renew)
	if err != nil || want == nil {
		return err
	}
	got, err := i.certify(cas.Current, *want)
	if errors.Is(err, errNoCopy) {
		if others == nil {
			return nil
		}
		got, err = others(*want)
	}
	if err != nil {
		return err
	}
	return i.Keys.Serve(got.CA, got.Certificate)
}

// Found returns the commands to commit after the cluster record when a cluster is created. They record this
// member's public key and a new API CA, whose private key only this member has.
func (i Issuer) Found(cluster string) ([]fsm.Command, error) {
	cert, key, err := pki.NewCA(cluster)
	if err != nil {
		return nil, err
	}
	if err := i.Keys.Begin(i.Self.ID); err != nil {
		return nil, err
	}
	own := i.Keys.MemberKey()
	sealed, err := pki.Seal(cert, key, own)
	if err != nil {
		return nil, err
	}
	return []fsm.Command{
		fsm.New(fsm.OpMemberEnrol, fsm.MemberEnrol{Enrolment: model.Enrolment{
			ID: i.Self.ID, Name: i.Self.Name, Raft: i.Self.Raft, Incarnation: i.Self.Incarnation, Key: own}}),
		fsm.New(fsm.OpAuthorityPut, fsm.AuthorityPut{Authorities: model.Authorities{Number: 1, Current: model.Authority{
			Cert: cert, Since: time.Now().UTC().Format(time.RFC3339), Copies: []model.KeyCopy{{Member: i.Self.ID, Key: own, Sealed: sealed}}}}}),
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

// Open decrypts this member's copy of a CA's private key.
func (i Issuer) Open(a model.Authority) ([]byte, error) {
	sealed := copyOf(a, i.Self.ID, i.Keys.MemberKey())
	if sealed == nil {
		return nil, errNoCopy
	}
	return i.Keys.Unseal(a.Cert, sealed)
}

// Purposed creates a key with a certificate from the API CA that names a single purpose, given as a URI. Only
// voters can create such a key.
func (i Issuer) Purposed(purpose string) (key crypto.Signer, chain []*x509.Certificate, err error) {
	cas, err := fsm.Read(i.Store, fsm.Authorities)
	if err != nil {
		return nil, nil, err
	}
	ca, err := i.Open(cas.Current)
	if err != nil {
		return nil, nil, err
	}
	return pki.Purposed(cas.Current.Cert, ca, purpose, i.Keys.Clock.Now())
}

func (i Issuer) certify(a model.Authority, r pki.ServerRequest) (certified, error) {
	key, err := i.Open(a)
	if err != nil {
		return certified{}, err
	}
	cert, err := pki.Certify(a.Cert, key, r, i.Keys.Clock.Now())
	return certified{Certificate: cert, CA: a.Cert}, err
}

// voterSigner returns a remoteSigner that tries each of the other voters in turn.
func (a *Authority) voterSigner(ctx context.Context) remoteSigner {
	return func(r pki.ServerRequest) (got certified, err error) {
		err = errNoCopy
		for _, s := range a.Raft.Servers() {
			if !s.Voter || s.ID == a.Self.ID {
				continue
			}
			limited, cancel := context.WithTimeout(ctx, pki.HandshakeLimit)
			err = a.Calls.Call(limited, s.ID, pathCertify, r, &got)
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
func (a *Authority) answerCertify(_ context.Context, peer string, body []byte) (any, error) {
	var r pki.ServerRequest
	if err := strictjson.Decode(body, &r); err != nil {
		return nil, model.Problemf(model.Malformed, "sign an API certificate: %w", err)
	}
	requested, err := r.Hosts()
	if err != nil {
		return nil, model.Problemf(model.Malformed, "sign an API certificate: %w", err)
	}
	var cas model.Authorities
	err = a.Store.View(func(v *fsm.View) error {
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
	return a.certify(cas.Current, r)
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
