package service

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func listCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("list", "List the registered and adopted services of the cluster", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Read(c, table.Of(listTable), "services")
	})
}

func showCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("show NAME", "Show the version, health, role and backups of a service on each host", 1, 1, func(c *cobra.Command, args []string) error {
		return a.Read(c, table.Of(hostsTable), client.Path("services", args[0]))
	})
}

func listTable(w io.Writer, all []model.Service) {
	clustered := slices.ContainsFunc(all, hasClusters)
	table.Head(w, "NAME", "VERSIONS", "HEALTHY", "LEADER", table.WideUnless(clustered, "CLUSTER"), table.WideUnless(clustered, "HOSTS"))
	for _, s := range byCluster(all) {
		var leaders, hosts []string
		versions, _ := hostsByVersion(s)
		healthy := 0
		for _, m := range s.Members {
			hosts = append(hosts, m.Name)
			if m.Healthy {
				healthy++
			}
			if m.Leader {
				leaders = append(leaders, m.Name)
			}
		}
		table.Row(w, s.Name, strings.Join(versions, ", "), fmt.Sprintf("%d of %d", healthy, len(s.Members)), strings.Join(leaders, ", "),
			cmp.Or(s.Members[0].Cluster, "unknown"), strings.Join(hosts, ","))
	}
	for _, s := range all {
		if slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.ClientFault != "" }) {
			table.Row(w, "warning: "+Summary(s))
		}
	}
	for _, fault := range OwnTestFaults(all...) {
		table.Row(w, "warning: "+fault)
	}
}

// OwnTestFaults describes each failure of a host's healthy command once, although each service of that host reports it.
func OwnTestFaults(all ...model.Service) []string {
	byHost := map[string][]string{}
	for _, s := range all {
		for _, m := range s.Members {
			if m.OwnTestFault != "" {
				byHost[m.Name] = []string{m.OwnTestFault}
			}
		}
	}
	return manifest.MergeNotes(byHost)
}

func hasClusters(s model.Service) bool {
	return slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Cluster != "" })
}

// byCluster returns one part for each cluster, which may span services, and one for the hosts of a service whose cluster is unknown.
func byCluster(all []model.Service) (parts []model.Service) {
	for _, s := range all {
		hosts := map[string][]model.ServiceMember{}
		for _, m := range s.Members {
			cluster := cmp.Or(m.Group, m.Cluster)
			hosts[cluster] = append(hosts[cluster], m)
		}
		for _, cluster := range slices.Sorted(maps.Keys(hosts)) {
			i := slices.IndexFunc(parts, func(part model.Service) bool { return cluster != "" && part.Members[0].Group == cluster })
			if i < 0 {
				parts = append(parts, model.Service{Name: s.Name, Members: hosts[cluster]})
				continue
			}
			parts[i].Name += "," + s.Name
			parts[i].Members = append(parts[i].Members, hosts[cluster]...)
		}
	}
	return parts
}

// hostsByVersion returns the versions of a service in the order of its hosts, and the hosts of each.
func hostsByVersion(s model.Service) (versions []string, hosts map[string][]string) {
	hosts = map[string][]string{}
	hasVersions := slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Version != "" })
	for _, m := range s.Members {
		version := model.VersionLabel(m.Version, m.DebVersion)
		if version == "" && hasVersions {
			version = "unknown"
		}
		if hosts[version] == nil {
			versions = append(versions, version)
		}
		hosts[version] = append(hosts[version], m.Name)
	}
	return versions, hosts
}

func hostsTable(w io.Writer, s model.Service) {
	isDated := slices.ContainsFunc(s.Members, func(m model.ServiceMember) bool { return m.Since != "" })
	table.Head(w, "HOST", "VERSION", table.WideUnless(isDated, "SINCE"), "IMAGE", "HEALTHY", "LEADER",
		table.WideUnless(hasClusters(s), "CLUSTER"), "PROBLEMS")
	notes := map[string][]string{}
	for _, m := range s.Members {
		notes[m.Name] = m.NotTried
		problems := m.Issues
		if why := cmp.Or(m.Reason, m.ClientFault); why != "" {
			problems = append([]string{why}, problems...)
		}
		image := table.Short(m.Image)
		if m.Registered {
			image = "registered"
		}
		table.Row(w, m.Name, model.VersionLabel(m.Version, m.DebVersion), table.OrDash(table.Seconds(m.Since)), image,
			table.Yes(m.Healthy), table.Yes(m.Leader), cmp.Or(m.Cluster, "unknown"), strings.Join(problems, "; "))
	}
	for _, line := range manifest.FewNotes(manifest.MergeNotes(notes)) {
		table.Row(w, "note: "+s.Name+" "+line)
	}
	for _, fault := range OwnTestFaults(s) {
		table.Row(w, "warning: "+fault)
	}
	backupsTable(w, s)
}

// Summary describes a service's health in one line. inTurn names the hosts on which a patch or a reboot may have stopped it.
func Summary(s model.Service, inTurn ...string) string {
	var unhealthy, unserved, out, silent []string
	for _, m := range s.Members {
		switch {
		case m.Healthy && m.ClientFault != "":
			unserved = append(unserved, m.Name)
		case m.Healthy:
		case slices.Contains(inTurn, m.Name):
			out = append(out, m.Name)
		case m.Offline:
			silent = append(silent, m.Name)
		default:
			unhealthy = append(unhealthy, m.Name)
		}
	}
	versions, hosts := hostsByVersion(s)
	for i, version := range versions {
		if len(versions) > 1 {
			versions[i] += " (" + model.Counted(len(hosts[version]), "host") + ")"
		}
	}
	state := "healthy"
	if len(unserved) > 0 {
		state = "running"
	}
	text := fmt.Sprintf("%s, %s on %d of %s", strings.TrimSpace(s.Name+" "+strings.Join(versions, " and ")), state,
		len(s.Members)-len(unhealthy)-len(out)-len(silent), model.Counted(len(s.Members), "host"))
	if len(out) > 0 {
		text += ", out for its turn on " + strings.Join(out, ", ")
	}
	if len(silent) > 0 {
		text += ", unknown on " + strings.Join(silent, ", ")
	}
	if len(unserved) > 0 {
		text += ", client checks fail on " + strings.Join(unserved, ", ")
	}
	if len(unhealthy) > 0 {
		text += ", unhealthy on " + strings.Join(unhealthy, ", ")
	}
	if len(unhealthy)+len(unserved) > 0 {
		text += ": see `theseus service show " + s.Name + "`"
	}
	return text
}
