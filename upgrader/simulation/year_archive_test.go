package simulation

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
)

// This file is the vendor's archive in a year. It offers only one version of each package.

// defect is the effect of a bad version.
type defect string

const (
	breaksDB    defect = "breaks db"
	regresses   defect = "breaks db days later"
	killsAgent  defect = "kills the agent days later"
	failsScript defect = "fails to install"
	losesRoute  defect = "loses a route"
	cutsLink    defect = "takes the link down"
	losesHost   defect = "keeps its host from booting"
)

func (d defect) late() bool { return d == regresses || d == killsAgent }

const (
	// The update of dependent needs the latest version of dependency.
	dependent, dependency = "tool1", "tool2"
	// The updates of securityTool are security updates.
	securityTool = "tool5"
	// agentUnit is a daemon that is not registered. It loads agentPlugin, whose update does not restart it.
	agentUnit, agentPackage, agentPlugin = "agent.service", "agent", "plugin"
)

const bookworm, trixie = "debian bookworm amd64", "debian trixie arm64"

// sourceNames lacks the binaries that have the name of their source.
var sourceNames = map[string]string{"libssl": "openssl", kernel: "linux"}

func sourceOf(binary string) string { return cmp.Or(sourceNames[binary], binary) }

// withSiblings returns all binaries of a binary's source.
func withSiblings(binary string) []string {
	if sourceOf(binary) == "openssl" {
		return []string{"libssl", "openssl"}
	}
	return []string{binary}
}

func usedByDB(name string) bool { return name == "db" || strings.HasPrefix(name, "lib") }

// simulationRelease is one version of a source, which all of its binaries share. Its number is its index in their lists.
type simulationRelease struct {
	week      int
	defect    defect
	onlyOn    string // the platform that has the defect, or "" for all
	framed    bool   // it is good, but the evidence of a failed bake points to it
	shows     bool   // a late defect has begun
	withdrawn bool
}

func (r *simulationRelease) defectOn(m *member) defect {
	if r.onlyOn != "" && r.onlyOn != m.platform {
		return ""
	}
	return r.defect
}

func number(version string) int {
	n, _ := strconv.Atoi(version)
	return n
}

// offered returns the version of a package that the archive's index has now.
func (w *world) offered(name string) int {
	for n, r := range slices.Backward(w.archive[name]) {
		if !r.withdrawn {
			return n
		}
	}
	return 0
}
