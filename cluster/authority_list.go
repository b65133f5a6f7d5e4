package cluster

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/cluster/pki"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// installedCAs lists the CAs that a member uses, by fingerprint.
type installedCAs struct {
	Signed  string   `json:"signed"`  // the signer of its API certificate
	Trusted []string `json:"trusted"` // the CAs in its tls/ca.pem
}

func (n *Node) answerTaken(context.Context, string, []byte) (any, error) {
	signed, trusted := n.Keys.CAs()
	return installedCAs{Signed: signed, Trusted: trusted}, nil
}

// CAs returns the current API CA, followed by the next one if there is one.
func (n *Node) CAs(ctx context.Context) ([]model.CA, error) {
	var members []model.Member
	var cas model.Authorities
	err := n.Store.View(func(v *fsm.View) (err error) {
		if members, err = v.Members(); err != nil {
			return err
		}
		if cas, err = fsm.Authorities(v); err != nil {
			return err
		}
		record, err := v.Cluster()
		cas.Current.Cert = record.SigningCA(cas)
		return err
	})
	if err != nil {
		return nil, err
	}
	at := n.installedCAs(ctx, members)
	current, err := describeCA(cas.Current, "current", members, func(id, ca string) bool { return at[id].Signed == ca })
	if err != nil || cas.Next == nil {
		return []model.CA{current}, err
	}
	next, err := describeCA(*cas.Next, "next", members, func(id, ca string) bool { return slices.Contains(at[id].Trusted, ca) })
	next.Exposed = caState{servers: n.raft.Servers()}.exposed(*cas.Next)
	return []model.CA{current, next}, err
}

// installedCAs queries all members in parallel. Members that do not answer are omitted.
func (n *Node) installedCAs(ctx context.Context, members []model.Member) map[string]installedCAs {
	ctx, cancel := context.WithTimeout(ctx, pki.HandshakeLimit)
	defer cancel()
	var mu sync.Mutex
	var wg sync.WaitGroup
	at := map[string]installedCAs{}
	for _, m := range members {
		wg.Go(func() {
			var its installedCAs
			if err := n.calls.Call(ctx, m.ID, pathTaken, struct{}{}, &its); err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			at[m.ID] = its
		})
	}
	wg.Wait()
	return at
}

func describeCA(a model.Authority, state string, members []model.Member, has func(id, ca string) bool) (ca model.CA, err error) {
	cert, err := pki.ParseCertificate(a.Cert)
	if err != nil {
		return ca, err
	}
	ca = model.CA{State: state, Since: a.Since, Until: cert.NotAfter.UTC().Format(time.RFC3339), Certificate: string(a.Cert), Pending: []string{}}
	if ca.Fingerprint, err = pki.Fingerprint(a.Cert); err != nil {
		return ca, err
	}
	for _, m := range members {
		if !has(m.ID, ca.Fingerprint) {
			ca.Pending = append(ca.Pending, m.Name)
		}
	}
	return ca, nil
}

// distrust removes retired CAs from this member's tls/ca.pem once no member's API certificate needs them.
// done means that no retired CA is left in the file.
func (n *Node) distrust(ctx context.Context) (done bool, err error) {
	cas, err := fsm.Read(n.Store, fsm.Authorities)
	if err != nil || cas.Number == 0 {
		return err == nil, err
	}
	wanted, err := pki.Fingerprints(cas.Trusted())
	if err != nil {
		return false, err
	}
	if _, trusted := n.Keys.CAs(); len(trusted) <= len(wanted) {
		return true, nil
	}
	if served, err := n.allServed(ctx); err != nil || !served {
		return false, err
	}
	return true, n.Keys.Distrust(cas.Trusted())
}

// allServed reports whether every reachable member has an API certificate from the current CA.
func (n *Node) allServed(ctx context.Context) (bool, error) {
	var members []model.Member
	var cas model.Authorities
	err := n.Store.View(func(v *fsm.View) (err error) {
		if cas, err = fsm.Authorities(v); err != nil {
			return err
		}
		members, err = v.Members()
		return err
	})
	if err != nil {
		return false, err
	}
	current, err := pki.Fingerprint(cas.Current.Cert)
	if err != nil {
		return false, err
	}
	for _, its := range n.installedCAs(ctx, members) {
		if its.Signed != current {
			return false, nil
		}
	}
	return true, nil
}
