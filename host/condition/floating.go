package condition

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/unit"
)

// FloatingAddresses returns the host's additional addresses, if it runs a program that moves addresses between hosts.
// It leaves out those on the ignore list. Part.Floating is wider, since it must never count a move as a loss.
func FloatingAddresses(ctx context.Context, ignore []string) (found []string, err error) {
	c := Condition{Defects: map[string]string{}, Ignore: ignore}
	c.Additional = additionalAddresses(c.output(ctx, listAddresses))
	found = c.MovableAddresses()
	if defect := c.Defects[listAddresses]; defect != "" {
		return nil, errors.New(defect)
	}
	if len(found) == 0 {
		return nil, nil
	}
	if c.Units, err = unit.Summaries(ctx); err != nil || !c.movesAddresses() {
		return nil, err
	}
	return found, nil
}

// MovableAddresses returns the additional addresses, unless the ignore list has them or their device.
func (c Condition) MovableAddresses() (found []string) {
	for _, one := range c.Additional {
		if !c.listed(one.Address) && !c.listed(one.Device) {
			found = append(found, one.Address)
		}
	}
	return found
}

// DeviceAddress is an IP address without its prefix length, and the device that has it.
type DeviceAddress struct {
	Address string `json:"address"`
	Device  string `json:"device"`
}

// additionalAddresses returns the fixed addresses that a device has beside its own, and those of keepalived's virtual devices.
// The result is never nil.
func additionalAddresses(listing string) []DeviceAddress {
	found := []DeviceAddress{}
	count := map[string]int{} // of the addresses so far, by device and family
	lines := slices.Collect(strings.Lines(listing))
	for _, family := range []string{"inet", "inet6"} {
		for _, line := range lines {
			f := strings.Fields(line)
			if len(f) < 4 || f[2] != family {
				continue
			}
			device := f[1]
			count[device+" "+family]++
			prefix, err := netip.ParsePrefix(f[3])
			if err != nil || slices.Contains(f, "dynamic") { // the end of a tunnel has no prefix
				continue
			}
			// A floating address may be the only one of IPv6 on its device. keepalived adds it without duplicate detection.
			besideIPv4 := slices.Contains(f, "nodad") && count[device+" inet"] > 0
			beside := count[device+" "+family] > 1 || besideIPv4
			onLasting := beside && !fleetingDevice.MatchString(device)
			if onLasting || isVirtualRouter(device) {
				found = append(found, DeviceAddress{Address: prefix.Addr().String(), Device: device})
			}
		}
		slices.Reverse(lines) // Linux lists the newest IPv6 address first
	}
	return found
}

func isVirtualRouter(device string) bool { return strings.HasPrefix(device, "vrrp") }

// HeldAddresses returns the addresses at which this host answers its neighbours. It needs no root, and runs no program.
// It leaves out loopback, where every host may have an address of anycast or LVS, and the devices of guests.
func HeldAddresses() (held []string, err error) {
	devices, err := net.Interfaces()
	if err != nil {
		return nil, err
	}
	for _, device := range devices {
		fleeting := fleetingDevice.MatchString(device.Name) && !isVirtualRouter(device.Name)
		if fleeting || device.Flags&net.FlagUp == 0 {
			continue
		}
		addresses, err := device.Addrs()
		if err != nil {
			return nil, err
		}
		for _, one := range addresses {
			if prefix, ok := one.(*net.IPNet); ok && prefix.IP.IsGlobalUnicast() {
				held = append(held, prefix.IP.String())
			}
		}
	}
	return held, nil
}

// Sharing records which addresses were on several hosts at the time of a Condition.
type Sharing struct {
	Addresses []string `json:"addresses,omitempty"`
	Silent    []string `json:"silent,omitempty"` // the IDs of the members that did not answer, and may have had any address
}

// Movers returns the sorted names of the running units that may pass a virtual address to another host.
func (c Condition) Movers() (names []string) {
	for _, name := range slices.Sorted(maps.Keys(c.Units)) {
		if c.Units[name].Active && addressMover.MatchString(name) && !strings.Contains(name, "exporter") {
			names = append(names, name)
		}
	}
	return names
}

// RestartedMovers returns those of Movers that have been started since an earlier record.
func (c Condition) RestartedMovers(before Condition) (names []string) {
	for _, name := range c.Movers() {
		if c.BootID != before.BootID || c.Units[name].MainPID != before.Units[name].MainPID {
			names = append(names, name)
		}
	}
	return names
}

// LikelyMover returns the unit that is most likely to have brought an address since an earlier record, or "".
// A unit that has died may have left its addresses behind.
func (c Condition) LikelyMover(before Condition) string {
	return cmp.Or(slices.Concat(c.RestartedMovers(before), c.Movers(), before.Movers())...)
}
