package main

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/e2e/lab"
)

const estateSize = 6

// estateClusters overlap each other and the voters, which are n1 to n3.
var estateClusters = []lab.IdleCluster{
	{Service: "app", Name: "a", Hosts: []string{"n1", "n4"}, Budget: 1},
	{Service: "app", Name: "b", Hosts: []string{"n2", "n5"}, Budget: 1},
	{Service: "app", Name: "c", Hosts: []string{"n3", "n6"}, Budget: 1},
	{Service: "web", Name: "d", Hosts: []string{"n4", "n5", "n6"}, Budget: 2},
}

// estateRun is one of several runs that start at the same time. No two have the same kind and hosts.
type estateRun struct {
	kind  string // as in model.Run
	hosts []string
	bakes bool // on its first host
}

func (r estateRun) on() string { return strings.Join(r.hosts, ",") }

// drawEstate draws a patch, one or two other runs, and one or two maintenances.
func drawEstate(_ *artifacts, r *rand.Rand, _ int, s *scenario) {
	shuffled := func() (names []string) {
		for _, i := range r.Perm(estateSize) {
			names = append(names, hostName(i))
		}
		return names
	}
	patched := shuffled()
	h := &hostScenario{update: one(r, []update{restartsKV, needsReboot})}
	h.together = []estateRun{{kind: "patch", hosts: patched[:2+r.IntN(2)], bakes: r.IntN(5) == 0}}
	others := []estateRun{
		{kind: "patch", hosts: patched[4:]},
		{kind: "reboot", hosts: shuffled()[:1+r.IntN(2)]},
		{kind: "service-restart", hosts: shuffled()[:2]},
	}
	for _, i := range r.Perm(len(others))[:1+r.IntN(2)] {
		h.together = append(h.together, others[i])
	}
	var words []string
	for _, run := range h.together {
		words = append(words, run.kind+" "+run.on())
	}
	for _, i := range r.Perm(estateSize)[:1+r.IntN(2)] {
		m := maintenance{host: i, stop: r.IntN(2) == 0, delay: between(r, 0, 3*time.Second), hold: between(r, 0, 2*time.Second)}
		h.maintenances = append(h.maintenances, m)
		words = append(words, "maintenance "+hostName(i))
	}
	gates := []string{"drain", "postinst", "entered", "undrain"}
	if slices.ContainsFunc(h.together, h.reboots) {
		gates = append(gates, "reboot")
	}
	s.hosts = h
	s.what = fmt.Sprintf("%s: %s", strings.Join(words, " + "), h.drawFault(r, gates, nil, 1))
}

// estate reports whether the scenario has several runs, on the hosts of estateClusters.
func (s hostScenario) estate() bool { return len(s.together) > 0 }

func (s hostScenario) reboots(r estateRun) bool {
	return r.kind == "reboot" || r.kind == "patch" && s.update == needsReboot
}
