package hosts

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestMarkShared(t *testing.T) {
	const address, fault = "192.0.2.100", "fault: shares 192.0.2.100"
	for name, c := range map[string]struct {
		change func(n1, n2 *model.Host)
		want   [2]string
	}{
		"two holders":    {func(_, n2 *model.Host) { n2.State = "bakes" }, [2]string{fault, fault + ", bakes"}},
		"one holder":     {func(_, n2 *model.Host) { n2.FloatingAddresses = nil }, [2]string{}},
		"earlier answer": {func(_, n2 *model.Host) { n2.AsOf = "2091-01-01T00:00:00Z" }, [2]string{}},
		"own finding": {func(n1, n2 *model.Host) {
			n1.SharedAddresses = []model.SharedAddress{{Address: address, Hosts: []string{"n1", "n2"}}}
			n2.FloatingAddresses = nil
		}, [2]string{fault, ""}},
	} {
		holds := model.HostStatus{FloatingAddresses: []string{address}}
		all := []model.Host{{Name: "n1", HostStatus: holds}, {Name: "n2", HostStatus: holds}}
		c.change(&all[0], &all[1])
		markShared(all)
		for i, h := range all {
			warned := strings.Contains(strings.Join(h.Warnings, "\n"), address+" is on n1 and n2 at once")
			if h.State != c.want[i] || warned != (c.want[i] != "") {
				t.Errorf("%s: %s has the state %q and the warnings %q", name, h.Name, h.State, h.Warnings)
			}
		}
	}
}
