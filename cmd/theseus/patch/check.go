package patch

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	servicecmd "github.com/theseusd/theseus/cmd/theseus/service"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/instance"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/patch"
)

func checkCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("check", "Show what a reboot of this host would do now", 0, 0, func(c *cobra.Command, _ []string) error {
		if _, err := a.Format(c); err != nil {
			return err
		}
		o, err := lookAtHost(c.Context())
		if err != nil {
			return cmp.Or(c.Context().Err(), host.Refused("it is unknown whether this host may reboot: %v", err))
		}
		if err := cli.ShowValue(a, c, o, table.Of(outlookTable)); err != nil || o.MayGo {
			return err
		}
		first := o.Findings[slices.IndexFunc(o.Findings, model.Finding.Refuses)]
		return host.Refused("do not reboot this host now: %s", first.What)
	})
	c.Long = c.Short + `.

Run it as root. It needs no daemon or login, and changes nothing. It asks each service that
is registered or has a recipe whether its own cluster can spare this host. It exits with 0 if the host
may reboot, and with 6 if not, or if it cannot tell.

It reserves nothing: another host may get the same answer. "theseus host maintenance enter" does.`
	return cli.Offline(c)
}

func lookAtHost(ctx context.Context) (hostpatch.Outlook, error) {
	if os.Geteuid() != 0 {
		return hostpatch.Outlook{}, errors.New("only root can see its services: run `sudo theseus host check`")
	}
	units, err := instance.RunningUnits(ctx)
	if err != nil {
		return hostpatch.Outlook{}, err
	}
	var found []manifest.Service
	for _, recipe := range servicecmd.Registrable() {
		services, err := servicecmd.RunningServices(recipe, units)
		if err != nil {
			return hostpatch.Outlook{}, err
		}
		found = append(found, services...)
	}
	config, _ := servicecmd.ReadMemberConfig("") // the host name will do
	hostname, _ := os.Hostname()
	return hostpatch.OpenLocal(host.Config{Member: cmp.Or(config.Name, hostname)}).Outlook(ctx, found)
}

func outlookTable(w io.Writer, o hostpatch.Outlook) {
	standingsTable(w, o.Services)
	h := model.Host{HostStatus: o.HostStatus}
	lists := "; the age of the lists is unknown"
	if at := timetext.Stored(o.Refreshed); !at.IsZero() {
		lists = "; the lists are at most " + describeAge(time.Since(at)) + " old"
	}
	table.Said(w, "updates", describeUpdates(h)+lists)
	table.Said(w, "needs", describeNeeds(h))
	if units := needProtection(o.HostStatus); len(units) > 0 {
		table.Said(w, "not asked", "these listen, and have no recipe: "+table.OrDash(units...))
	}
	table.Said(w, "undo", describeWayBack(o)...)
	h.Unprotected = nil
	table.Said(w, "note", statusNotes(w, h)...)
	for _, f := range o.Findings {
		label := "warning"
		if f.Refuses() {
			label = "problem"
		}
		table.Said(w, label, f.String())
	}
	if o.MayGo {
		table.Row(w, "")
		table.Row(w, "This host may reboot now. Nothing is reserved: another host may get the same answer.")
	}
}

func standingsTable(w io.Writer, all []instance.Standing) {
	if len(all) == 0 {
		table.Said(w, "services", "none is registered, and none with a recipe runs")
		return
	}
	table.Head(w, "SERVICE", "VERSION", "CLUSTER", "HEALTHY", "LEADS", "CAN SPARE THIS HOST")
	for _, s := range all {
		leads := table.Yes(s.Leader)
		if !s.Healthy && !s.Leader {
			leads = "unknown"
		}
		table.Row(w, s.Name, cmp.Or(s.Version, "unknown"), cmp.Or(s.Cluster, "unknown"), table.Yes(s.Healthy), leads, string(s.Spare))
	}
	table.Row(w, "")
}

func describeAge(age time.Duration) string {
	if hours := int(age.Hours()); hours >= 48 {
		return model.Counted(hours/24, "day")
	} else if hours >= 2 {
		return model.Counted(hours, "hour")
	}
	return model.Counted(max(int(age.Minutes()), 0), "minute")
}

func describeWayBack(o hostpatch.Outlook) []string {
	lines := []string{"off; `theseus host enable --undo` turns it on"}
	if o.Undo != nil {
		lines = []string{"on; the last patch: " + describeUndo(model.Host{HostStatus: o.HostStatus})}
	}
	undoable := o.Updates
	for _, s := range o.Stays {
		undoable -= len(s.Packages)
	}
	if o.Updates > 0 {
		lines = append(lines, fmt.Sprintf("%d of %s could be undone", undoable, model.Counted(o.Updates, "pending update")))
	}
	lines = append(lines, patch.StayNotes(o.Stays)...)
	if o.NoFallback != "" {
		return append(lines, "a new kernel would have no fallback: "+o.NoFallback)
	}
	return append(lines, "a new kernel could fall back to "+o.Kernel)
}
