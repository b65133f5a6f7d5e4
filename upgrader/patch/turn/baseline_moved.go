package turn

import (
	"context"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// This file recognizes an address that follows a leader, whichever program moves it.

// pathHostAddresses asks a member which of some addresses it has.
const pathHostAddresses = "/host/addresses"

const addressesLimit = 3 * time.Second

func ownAddresses(_ context.Context, wanted []string) (found []string, err error) {
	all, err := net.InterfaceAddrs()
	for _, one := range all {
		if address, _, _ := strings.Cut(one.String(), "/"); slices.Contains(wanted, address) {
			found = local.AppendMissing(found, address)
		}
	}
	return found, err
}

// withMoved adds the lost addresses that exactly one other member now has to the ignore list of now.
func (k *Keeper) withMoved(ctx context.Context, now condition.Condition, before condition.Parts) condition.Condition {
	lost := lostExtraAddresses(now, before)
	if len(lost) == 0 {
		return now
	}
	ctx, cancel := context.WithTimeout(ctx, addressesLimit)
	defer cancel()
	answers := local.AskAll(k.possibleHolders(), func(id string) (found []string, answered bool) {
		err := k.Cluster.Call(ctx, id, pathHostAddresses, lost, &found)
		return found, err == nil
	})
	holders := map[string]int{}
	for _, found := range answers {
		for _, address := range found {
			holders[address]++
		}
	}
	for _, address := range lost {
		if holders[address] == 1 {
			now.Ignore = append(slices.Clip(now.Ignore), address)
		}
	}
	return now
}

// possibleHolders returns the other members that have a service of this one, or all if it has none.
func (k *Keeper) possibleHolders() map[string]model.Member {
	p, _ := k.Look() // without records, an address counts as lost
	own := p.Members[k.Self.ID].Services
	found := map[string]model.Member{}
	for id, m := range p.Members {
		shares := slices.ContainsFunc(own, func(in model.Instance) bool { return m.Instance(in.Service) != nil })
		if id != k.Self.ID && (shares || len(own) == 0) {
			found[id] = m
		}
	}
	return found
}

// lostExtraAddresses returns the lost addresses of the devices that still have another one. The only address of a local bridge,
// and an anycast address on loopback, may be the same on every host.
func lostExtraAddresses(now condition.Condition, before condition.Parts) (lost []string) {
	for _, was := range now.NetworkLosses(before) {
		beside := func(p condition.Part) bool { return p.Device == was.Device && (p.Address != "" || p.Learnt) }
		if was.Address != "" && was.Device != "lo" && len(now.Network.Parts.Where(beside)) > 0 {
			lost = append(lost, was.Address)
		}
	}
	return lost
}

// ExcuseMoves takes the addresses that went with the drains and hand-overs out of the baseline of a turn.
func (k *Keeper) ExcuseMoves(ctx context.Context, turn string) error {
	b, err := k.Read()
	fixed := b.Before.Network.Parts.Where(func(p condition.Part) bool { return p.Address != "" && !p.Floating })
	leased := b.Before.Network.Parts.Where(func(p condition.Part) bool { return p.Learnt })
	if err != nil || b.Turn != turn || len(fixed) == 0 || len(fixed)+len(leased) == 1 { // a host's only address does not move
		return err
	}
	now, err := k.System.Condition(ctx)
	if err != nil {
		return err
	}
	elsewhere := k.withMoved(ctx, now, fixed).Ignore
	for text, part := range now.NetworkLosses(fixed) {
		delete(b.Before.Network.Parts, text)
		if slices.Contains(elsewhere, part.Address) { // it deserves no warning either
			b.Before.Addresses = slices.DeleteFunc(b.Before.Addresses, func(a string) bool { return strings.HasPrefix(a, part.Address+"/") })
		}
	}
	return k.Write(b)
}
