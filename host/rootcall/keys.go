package rootcall

import (
	"context"
	"fmt"
	"slices"
	"strings"

	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging"
)

// relayHostKeys passes new key lists to the root helper, if the host has pinned keys.
func (c Client) relayHostKeys(ctx context.Context, keyLists []model.KeyList) error {
	if _, changed, err := c.local.HostKeys(keyLists); err != nil || !changed || c.local.Root != "" {
		return nil // Status reports the error
	}
	_, err := c.onHost(ctx, Request{Operation: OpHostKeys, Lists: keyLists})
	return err
}

// RelayKeys passes the cluster's key lists to each service with pinned keys. It returns an issue for each
// service that still trusts a key that the member does not, or that has no key left.
func (c Client) RelayKeys(ctx context.Context, keyLists []model.KeyList) (issues []string, err error) {
	if err := c.relayHostKeys(ctx, keyLists); err != nil {
		issues = append(issues, "the keys in "+hostpatch.HostKeysFile+" were not updated from the latest key list: "+err.Error())
	}
	all, err := records.ServicesBelow(c.local.Root)
	if err != nil || len(all) == 0 {
		return issues, err
	}
	member, err := c.local.Trust()
	if err != nil {
		return nil, err
	}
	for _, s := range all {
		if a, err := s.ReadFinished(); err == nil && len(a.Keys) > 0 { // Services reports the error
			if err := c.relayKeys(ctx, s, a, member, keyLists); err != nil {
				issues = append(issues, err.Error())
			}
		}
	}
	return issues, nil
}

func (c Client) relayKeys(ctx context.Context, s records.Service, a records.Adoption, member staging.Trust, keyLists []model.KeyList) error {
	remedy := s.PinAgain()
	p, changed, err := s.TrustedKeys(a, keyLists)
	if err == nil && changed {
		if _, failure := c.onService(ctx, s.Name, Request{Operation: OpKeys, Lists: keyLists}); failure != nil {
			remedy = "this host has not received the latest key list, because " + failure.Error()
			p, _, err = s.TrustedKeys(a, nil)
		}
	}
	if err != nil {
		return fmt.Errorf("the keys of %s are not known: %v", s.Name, err)
	}
	foreign := lists.Without(p.Keys, func(key string) bool { return slices.Contains(member.Keys(), key) })
	switch {
	case len(p.Keys) == 0:
		return fmt.Errorf("%s accepts no package on this host, because key lists have removed all its keys: %s", s.Name, remedy)
	case len(foreign) > 0 && !member.AllowUnsigned:
		return fmt.Errorf("%s still trusts the key %s on this host, but this member does not: %s", s.Name, strings.Join(foreign, ", "), remedy)
	}
	return nil
}
