package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

func serviceListCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("list", "List the registered and adopted services of the cluster", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Read(c, listTable, "services")
	})
}

func serviceShowCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("show NAME", "Show the version, health and role of a service on each host", 1, 1, func(c *cobra.Command, args []string) error {
		return a.Read(c, hostsTable, client.Path("services", args[0]))
	})
}

func listTable(w io.Writer, raw json.RawMessage) error {
	all, err := table.Decode[[]model.Service](raw)
	if err != nil {
		return err
	}
	table.Head(w, "NAME", "VERSIONS", "HEALTHY", "LEADER")
	for _, s := range all {
		var leaders []string
		versions, _ := hostsByVersion(s)
		healthy := 0
		for _, m := range s.Members {
			if m.Healthy {
				healthy++
			}
			if m.Leader {
				leaders = append(leaders, m.Name)
			}
		}
		table.Row(w, s.Name, strings.Join(versions, ", "), fmt.Sprintf("%d of %d", healthy, len(s.Members)), strings.Join(leaders, ", "))
	}
	return nil
}

// hostsByVersion returns the versions of a service in the order of its hosts, and the hosts of each.
func hostsByVersion(s model.Service) (versions []string, hosts map[string][]string) {
	hosts = map[string][]string{}
	for _, m := range s.Members {
		version := model.VersionLabel(m.Version, m.DebVersion)
		if hosts[version] == nil {
			versions = append(versions, version)
		}
		hosts[version] = append(hosts[version], m.Name)
	}
	return versions, hosts
}

func hostsTable(w io.Writer, raw json.RawMessage) error {
	s, err := table.Decode[model.Service](raw)
	if err != nil {
		return err
	}
	table.Head(w, "HOST", "VERSION", "IMAGE", "HEALTHY", "LEADER", "PROBLEMS")
	for _, m := range s.Members {
		problems := m.Issues
		if m.Reason != "" {
			problems = append([]string{m.Reason}, problems...)
		}
		image := table.Short(m.Image)
		if m.Registered {
			image = "registered"
		}
		table.Row(w, m.Name, model.VersionLabel(m.Version, m.DebVersion), image, table.Yes(m.Healthy), table.Yes(m.Leader), strings.Join(problems, "; "))
	}
	return nil
}
