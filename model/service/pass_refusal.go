package service

import (
	"fmt"
	"slices"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
)

// Refusal returns why an instance on a platform may not be upgraded to a package, or "" if it may.
func Refusal(a model.Archive, service, platform string, in model.Instance) string {
	b := a.Build(service)
	if !kind.OfArchive(a).HasPackage || in.Image == b.Image {
		return ""
	}
	if in.Registered {
		return fmt.Sprintf("%s is registered there, so its files belong to the package manager: use `theseus host patch`, or release and adopt it", service)
	}
	if a.Return {
		return returnRefusal(*b, in)
	}
	if b.Platform != "" && b.Platform != platform {
		return fmt.Sprintf("the files of %s are for %s, but the host is %s: build the package from files for that platform", service, b.Platform, platform)
	}
	if err := manifest.MayFollow(b.Version, b.From, in.Version); err != nil {
		return fmt.Sprintf("%s: %v", service, err)
	}
	if b.DebVersion != "" && in.DebVersion != "" && manifest.SameVersion(b.Version, in.Version) && deb.Compare(b.DebVersion, in.DebVersion) < 0 {
		return fmt.Sprintf("%s: %v", service, deb.Older(b.DebVersion, in.DebVersion))
	}
	return ""
}

// Refusals returns the sorted reasons why a package of services may not be staged for these members.
// unfinished is set if an earlier upgrade has left an outage, whose ways out need a staged package.
func Refusals(a model.Archive, members map[string]model.Member, unfinished bool) (reasons []string) {
	hosts, behind := 0, 0
	for _, m := range members {
		for _, in := range m.Services {
			b := a.Build(in.Service)
			if b == nil {
				continue
			}
			if hosts++; in.Image != b.Image {
				behind++
			}
			if why := Refusal(a, in.Service, m.Platform, in); why != "" {
				reasons = append(reasons, m.Name+": "+why)
			}
		}
	}
	switch {
	case hosts == 0:
		return []string{"no host has adopted " + a.Service + ": run `theseus service adopt` with this package on each host that runs it, and see `theseus service list`"}
	case behind == 0 && !unfinished:
		return []string{"every host runs this package of " + a.Title() + " already: `theseus service restart` restarts it"}
	}
	slices.Sort(reasons)
	return reasons
}

// MissesHosts reports whether a completed upgrade of services will never reach a host that runs other
// files, because the host adopted the service afterwards. Its package may then be staged again.
func MissesHosts(up *model.Upgrade, members map[string]model.Member) bool {
	follows := map[string]bool{} // by key, the hosts that catch up by themselves
	for _, row := range up.Members {
		follows[row.Key()] = row.Step != model.StepDone && row.Step != model.StepSkipped
	}
	for id, m := range members {
		for _, in := range m.Services {
			b := up.Archive.Build(in.Service)
			if up.Completed && b != nil && in.Image != b.Image && !follows[model.Progress{ID: id, Service: in.Service}.Key()] {
				return true
			}
		}
	}
	return false
}
