package patch

import (
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/agent/local"
)

// This file shows a floating address that is on several hosts, in the list of hosts and as a call.

const (
	sharedRepair = "stop or repair the program that moves it, such as keepalived, on all hosts but one"
	sharedIntent = `list it under "ignore" in ` + system.ConfigFile + " on each"
)

// markShared shows each shared address at all of its holders. It takes the hosts' own findings, and the addresses that several
// of them have just listed. An earlier answer shows no second holder, since the address may have moved.
func markShared(all []model.Host) {
	holders := map[string][]string{} // by address
	for _, h := range all {
		for _, one := range h.SharedAddresses {
			holders[one.Address] = local.AppendMissing(holders[one.Address], one.Hosts...)
		}
		if h.AsOf != "" {
			continue
		}
		for _, address := range h.FloatingAddresses {
			holders[address] = local.AppendMissing(holders[address], h.Name)
		}
	}
	var shared []model.SharedAddress
	for _, address := range slices.Sorted(maps.Keys(holders)) {
		if names := holders[address]; len(names) > 1 {
			slices.SortFunc(names, natural.Compare)
			shared = append(shared, model.SharedAddress{Address: address, Hosts: names})
		}
	}
	for i := range all {
		h := &all[i]
		h.SharedAddresses = those(shared, func(one model.SharedAddress) bool { return slices.Contains(one.Hosts, h.Name) })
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
