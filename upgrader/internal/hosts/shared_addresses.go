package hosts

import (
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// This file shows a floating address that is on several hosts, in the list of hosts and as a call.

const (
	sharedRepair = "stop or repair the program that moves it, such as keepalived, on all hosts but one"
	sharedIntent = `list it under "ignore" in ` + system.ConfigFile + " on each"
)

// markShared completes the hosts' own findings with the addresses that several of them have just listed, and describes both.
// An earlier answer shows no second holder, since the address may have moved.
func markShared(all []model.Host) {
	holders := map[string][]string{}
	for _, h := range all {
		if h.AsOf != "" {
			continue
		}
		for _, address := range h.FloatingAddresses {
			holders[address] = append(holders[address], h.Name)
		}
	}
	for i := range all {
		h := &all[i]
		for _, address := range h.FloatingAddresses {
			names := slices.Compact(slices.Clone(holders[address])) // a host may have it on two devices
			known := slices.ContainsFunc(h.SharedAddresses, func(one model.SharedAddress) bool { return one.Address == address })
			if !known && len(names) > 1 && slices.Contains(names, h.Name) {
				h.SharedAddresses = append(h.SharedAddresses, model.SharedAddress{Address: address, Hosts: names})
			}
		}
		describeShared(h)
	}
}

func describeShared(h *model.Host) {
	if len(h.SharedAddresses) == 0 {
		return
	}
	var addresses, warnings []string
	for _, one := range h.SharedAddresses {
		addresses = append(addresses, one.Address)
		warnings = append(warnings, one.String()+": "+sharedRepair+"; if that is intended, "+sharedIntent)
	}
	h.State = strings.TrimSuffix("fault: shares "+natural.List(addresses, 2)+", "+h.State, ", ")
	h.Warnings = slices.Concat(h.Warnings, warnings)
}

// sharedAddresses finds the addresses that hosts have reported as shared. The holders of one address make one call.
func sharedAddresses(f facts) (all []wait) {
	for _, h := range f.hosts {
		if h.downSince != "" { // its report is out of date
			continue
		}
		for _, one := range h.Shared {
			all = append(all, wait{key: "shared-address/" + one.Address, names: []string{one.Address},
				PatchWait: model.PatchWait{Cause: "shared-address", Hosts: one.Hosts}})
		}
	}
	return all
}
