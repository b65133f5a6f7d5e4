package turn

import (
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// This file finds a floating address that this host has together with another member.

// PathHeldAddresses asks a member for its condition.HeldAddresses.
const PathHeldAddresses = "/host/held-addresses"

func answerHeldAddresses(context.Context, struct{}) ([]string, error) {
	return condition.HeldAddresses()
}

// maxAskedAll is the size of the largest cluster in which every member is asked for its addresses.
const maxAskedAll = 32

// addressPeers returns the members that may have an address of this host, and this one. Asking it together with the others
// keeps an address that has just moved from counting twice.
func (k *Keeper) addressPeers() map[string]model.Member {
	p, _ := k.Look() // without records, no address counts as shared
	peers := maps.Clone(p.Members)
	if len(peers) == 0 || len(peers) > maxAskedAll {
		peers = k.possibleHolders()
	}
	peers[k.Self.ID] = k.Self
	return peers
}

// askHolders returns the IDs of the holders of each address among some members, and the IDs of those that do not answer.
func (k *Keeper) askHolders(ctx context.Context, peers map[string]model.Member) (holders map[string][]string, silent []string) {
	ctx, cancel := context.WithTimeout(ctx, addressesLimit)
	defer cancel()
	answers := local.AskAll(peers, func(id string) (held []string, answered bool) {
		err := k.Cluster.Call(ctx, id, PathHeldAddresses, struct{}{}, &held)
		return held, err == nil
	})
	holders = map[string][]string{}
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		held, answered := answers[id]
		if !answered {
			silent = append(silent, id)
		}
		for _, address := range held {
			holders[address] = local.AppendMissing(holders[address], id)
		}
	}
	return holders, silent
}

// WithSharing completes a record that later ones are compared with. It also notes the addresses that only other hosts share,
// since one may come to this host later, as when two separate networks use the same address.
func (k *Keeper) WithSharing(ctx context.Context, c condition.Condition) condition.Condition {
	if c.Additional == nil {
		return c
	}
	c.Sharing = &condition.Sharing{}
	if len(c.Additional)+len(c.Movers()) == 0 {
		return c
	}
	holders, silent := k.askHolders(ctx, k.addressPeers())
	c.Sharing.Silent = silent
	for _, address := range slices.Sorted(maps.Keys(holders)) {
		if len(holders[address]) > 1 {
			c.Sharing.Addresses = append(c.Sharing.Addresses, address)
		}
	}
	return c
}

// Shared returns those of some addresses that this host and another member have at this moment.
func (k *Keeper) Shared(ctx context.Context, addresses []string) []model.SharedAddress {
	shared, _ := k.sharedBeyond(ctx, addresses, condition.Sharing{})
	return shared
}

// sharedBeyond is Shared without the cases that an earlier record excuses. It also returns the IDs of the other holders.
func (k *Keeper) sharedBeyond(ctx context.Context, addresses []string, before condition.Sharing) (
	shared []model.SharedAddress, others []string) {
	var wanted []string
	for _, address := range addresses {
		if !slices.Contains(before.Addresses, address) {
			wanted = local.AppendMissing(wanted, address)
		}
	}
	if len(wanted) == 0 {
		return nil, nil
	}
	peers := k.addressPeers()
	for _, id := range before.Silent {
		delete(peers, id)
	}
	holders, _ := k.askHolders(ctx, peers)
	for _, address := range wanted {
		ids := holders[address]
		if len(ids) < 2 || !slices.Contains(ids, k.Self.ID) {
			continue
		}
		one := model.SharedAddress{Address: address}
		for _, id := range ids {
			one.Hosts = append(one.Hosts, peers[id].Name)
			if id != k.Self.ID {
				others = local.AppendMissing(others, id)
			}
		}
		slices.SortFunc(one.Hosts, natural.Compare)
		shared = append(shared, one)
	}
	return shared, others
}

// sharedFault is the fault of a host that has come to share addresses. The zero value is no fault.
type sharedFault struct {
	text   string
	mover  string   // the unit that moves addresses on this host, if it is known
	others []string // the IDs of the other holders
}

// newlyShared compares the host with an earlier record. It asks other members only if the host has an additional address.
func (k *Keeper) newlyShared(ctx context.Context, now, before condition.Condition) sharedFault {
	if before.Sharing == nil { // any address may have been shared then
		return sharedFault{}
	}
	shared, others := k.sharedBeyond(ctx, now.MovableAddresses(), *before.Sharing)
	if len(shared) == 0 {
		return sharedFault{}
	}
	text := shared[0].String()
	if more := len(shared) - 1; more > 0 {
		var addresses []string
		for _, one := range shared[1:] {
			addresses = append(addresses, one.Address)
		}
		text += " (likewise " + natural.List(addresses, 3) + ")"
	}
	return sharedFault{text: text, mover: now.LikelyMover(before), others: others}
}

func (v *Comparison) addShared(f sharedFault) {
	if f.text == "" {
		return
	}
	v.Shared = true
	v.Faults = append(v.Faults, f.text)
	if f.mover != "" {
		v.Units = append(v.Units, f.mover)
	}
}

// addShared needs the other losses. Work on the other holder may be the cause, and is no evidence against the patch.
func (e *baselineEvidence) addShared(f sharedFault, p ledger.Picture) {
	if f.text == "" {
		return
	}
	isOut := func(id string) bool {
		_, out := p.Estate().Of(id)
		return out
	}
	if e.disturbed() || slices.ContainsFunc(f.others, isOut) {
		e.unsure = append(e.unsure, f.text)
		return
	}
	e.faults = append(e.faults, f.text)
	if f.mover != "" {
		e.units = local.AppendMissing(e.units, f.mover)
	}
}

// forNewWatch completes now with WithSharing, if the bake of a run is about to keep it as its record.
func (k *Keeper) forNewWatch(ctx context.Context, up *model.Upgrade, now condition.Condition) (condition.Condition, error) {
	w, err := k.readWatches()
	if err != nil {
		return now, err
	}
	if one := w.Runs[up.ID]; one != nil && one.Start == up.Runs {
		return now, nil
	}
	return k.WithSharing(ctx, now), nil
}
