package upgrade

import (
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/model"
)

func statusCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("status", "Show the status of the upgrade", 0, 0, nil)
	c.Long = c.Short + ".\n\nWith --follow -o json every change is printed to stdout as one line of JSON. The first line is the current state."
	follow := FollowFlags(a, c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if followed, err := follow(c); followed || err != nil {
			return err
		}
		return showNoUpgrade(a, c, a.Read(c, upgradeTable, "system/upgrade/status"))
	}
	return c
}

// FollowFlags adds --follow, and returns a function that follows the upgrade if the flag is set.
func FollowFlags(a *cli.App, c *cobra.Command) func(c *cobra.Command) (followed bool, err error) {
	follow := c.Flags().Bool("follow", false, "show the progress of the upgrade until it ends")
	wait := cli.MaxWait(c.Flags())
	return func(c *cobra.Command) (bool, error) {
		if !*follow {
			return false, cli.Without(c, "without --follow", "max-wait")
		}
		return true, wait(c, func() error {
			return showNoUpgrade(a, c, a.With(c, func(api *client.Client) error {
				if a.Asked() == "json" {
					return followEvents(a, c, api)
				}
				return followUpgrade(a, c, api, nil)
			}))
		})
	}
}

// showNoUpgrade handles the API's 404: it reports that there is no upgrade, and shows the cluster's issues.
func showNoUpgrade(a *cli.App, c *cobra.Command, err error) error {
	var refused *model.Error
	if !errors.As(err, &refused) || refused.Code != http.StatusNotFound || refused.Key != model.TrackingProfile && refused.Model != "uploads" {
		return err
	}
	var info model.Info
	err = a.With(c, func(api *client.Client) error {
		_, err := api.Read(c.Context(), "info", nil, &info)
		return err
	})
	if err != nil {
		return err
	}
	lines := []string{"no upgrade: " + strings.Join(refused.Messages, "; ")}
	if refused.Key == model.TrackingProfile {
		lines = append(lines, "you can stage one, start it and follow it: theseus system upgrade FILE")
	}
	for _, issue := range info.Errors {
		lines = append(lines, "issue: "+issue)
	}
	if format, _ := a.Format(c); format == "json" || format == "yaml" {
		a.Tell(nil, "%s", strings.Join(lines, "; ")) // a bare null would tell the user too little
	}
	return a.Show(c, json.RawMessage("null"), func(w io.Writer, _ json.RawMessage) error {
		for _, line := range lines {
			table.Row(w, line)
		}
		return nil
	})
}

// upgradeTable renders an upgrade.
func upgradeTable(w io.Writer, raw json.RawMessage) error {
	profile, err := table.Decode[struct{ Params client.Upgrade }](raw)
	if err != nil {
		return err
	}
	u := profile.Params
	if u.Hosts != nil {
		hostRunTable(w, u)
		return nil
	}
	obstacle(w, u.WaitingFor)
	table.Row(w, "status", client.Standing(u.Status, u.Outcome, u.AskedBy))
	if u.OfService() {
		table.Row(w, "service", u.Service)
	}
	from, to := u.Versions()
	table.Row(w, "version", versions(from, to, u.Restart))
	if u.Restart {
		table.Optional(w, "id", shownID(w, u.ID))
	}
	table.Optional(w, "options", strings.Join(valueFlags(u.Selection), " "))
	if u.Point != nil {
		table.Said(w, "point of no return", u.Point.When...)
		table.Optional(w, "passed", u.Point.Passed)
	}
	table.Row(w, "progress", strconv.Itoa(u.Progress)+" %")
	table.Optional(w, "expected end", u.ExpectedEnd)
	table.Row(w, "completed", table.Yes(u.Completed))
	table.Optional(w, "outcome", outcome(u.Outcome, u.AskedBy))
	if hasMigrationProgress(u) {
		table.Row(w, "data", strings.TrimPrefix(dataLine(*u.Migration), "data: "))
	}
	if u.Paused != nil {
		table.Row(w, "paused", "by "+u.Paused.By)
	}
	table.Optional(w, "rollback", u.RollBack)
	table.Optional(w, "working on", workingOn(u))
	table.Said(w, "doing", currentActivity(u))
	if u.WaitingFor != nil {
		table.Said(w, "waiting for", awaited(u.WaitingFor))
		table.Optional(w, "since", u.WaitingFor.Since)
		table.Optional(w, "until", u.WaitingFor.Until)
		table.Said(w, "you can", u.WaitingFor.Choices...)
	}
	table.Said(w, "issue", u.Issues...)
	table.Said(w, "ended", u.FinalState)
	table.Optional(w, "next", u.Staging)
	table.Row(w, "")
	nodeTable(w, u.Nodes)
	return nil
}

// subjectRow writes a run's versions, or what it does to the hosts. hosts may be nil.
func subjectRow(w io.Writer, hosts *model.HostRun, versions string) {
	if hosts != nil {
		table.Row(w, "run", hosts.Title())
	} else {
		table.Row(w, "version", versions)
	}
}

// versions formats an upgrade's source and target versions.
func versions(from, to string, restart bool) string {
	if restart {
		return to + ", a restart"
	}
	return from + " -> " + to
}

// workingOn returns the name of the member that has the turn; the API gives its address.
func workingOn(u client.Upgrade) string {
	if names := namesAt(u, model.StepClaimed, model.StepDraining, model.StepLeaving, model.StepProbation); names != "" {
		return names
	}
	if i := slices.IndexFunc(u.Nodes, func(n client.Node) bool { return n.API == u.WorkingNode }); i >= 0 {
		return u.Nodes[i].Name
	}
	return u.WorkingNode
}

// namesAt lists the members that are in one of the steps.
func namesAt(u client.Upgrade, steps ...model.Step) string {
	var names []string
	for _, n := range u.Nodes {
		if slices.Contains(steps, model.Step(n.Step)) {
			names = append(names, n.Name)
		}
	}
	return strings.Join(names, ", ")
}

// obstacle prints what blocks the upgrade, if anything.
func obstacle(w io.Writer, f *client.WaitingFor) {
	if f != nil {
		table.Said(w, "blocked by", f.Why)
	}
}

// currentActivity returns the current activity, without the obstacle.
func currentActivity(u client.Upgrade) string {
	if u.WaitingFor == nil || u.WaitingFor.Why == "" {
		return u.WorkingState
	}
	return strings.TrimSuffix(strings.TrimSuffix(u.WorkingState, u.WaitingFor.Why), ": ")
}

// awaited returns what the upgrade waits for, without the obstacle.
func awaited(f *client.WaitingFor) string { return strings.TrimSuffix(f.What, "; blocked by: "+f.Why) }

// outcome describes an upgrade's outcome and the user who requested it.
func outcome(o model.Outcome, by string) string {
	text := strings.ReplaceAll(string(o), "-", " ")
	if o == model.OutcomeFailed && by != "" { // the user requested a rollback
		text = "rollback failed"
	}
	if text != "" && by != "" {
		text += ", asked by " + by
	}
	return text
}

func nodeTable(w io.Writer, nodes []client.Node) {
	table.Head(w, "MEMBER", "STEP", "VERSION", "+IMAGE", "ATTEMPT", "+API", "REASON")
	for _, n := range nodes {
		table.Row(w, n.Name, kind.StepWord(n.Step, n.Host), model.VersionLabel(n.Version, n.DebVersion), table.Short(n.Image), strconv.Itoa(n.Attempt), n.API, n.Reason)
	}
}
