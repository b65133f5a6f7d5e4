package condition

import (
	"context"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/unit"
)

// FloatingAddresses returns the host's additional addresses, if it runs a program that moves addresses between hosts.
// The result is for display. Part.Floating is wider, since it must never count a move as a loss.
func FloatingAddresses(ctx context.Context) (found []string, err error) {
	c := Condition{Defects: map[string]string{}}
	found = additionalAddresses(c.output(ctx, listAddresses))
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

// additionalAddresses returns the fixed addresses that a device has beside its own, and those of keepalived's virtual devices.
func additionalAddresses(listing string) (found []string) {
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
			beside := count[device+" "+family] > 1 && !fleetingDevice.MatchString(device)
			if beside || strings.HasPrefix(device, "vrrp") {
				found = append(found, prefix.Addr().String())
			}
		}
		slices.Reverse(lines) // Linux lists the newest IPv6 address first
	}
	return found
}
