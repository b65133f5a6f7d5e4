package patch

import (
	"context"
	"fmt"
	"io"
	"maps"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/patch/hostreport"
)

func listCommand(a *cli.App) *cobra.Command {
	var on string
	var quick bool
	c := cli.Leaf("list", "List the hosts with their pending updates, restarts and reboots", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			if format, _ := a.Format(c); !c.Flags().Changed("quick") { // With has checked the format
				quick = format != "json" && format != "yaml"
			}
			all, err := listHosts(c.Context(), api, on, quick)
			if err != nil {
				return err
			}
			return cli.ShowValue(a, c, all, table.Of(hostListTable))
		})
	})
	c.Long = c.Short + `.

LEADS names the services whose leader is on the host, and theseus for the leader of Theseus itself.
LISTS is the age of the package lists behind the counts. An enabled host refreshes them daily.
The table comes within a second: a host that needs longer gives its last answer, with its time.
-o json waits for new answers, up to 25 seconds, and also lists the packages.`
	c.Flags().BoolVar(&quick, "quick", false, "take the last answer of a slow host (default for the table; --quick=false waits)")
	cli.SelectorVar(c.Flags(), &on, "on", "only the `HOSTS` with these labels or names, such as env=staging or n1,n2")
	return c
}

func listHosts(ctx context.Context, api *client.Client, on string, quick bool) (all []model.Host, err error) {
	if !quick {
		return api.HostsOn(ctx, on)
	}
	query := url.Values{"quick": {"true"}}
	if on != "" {
		query.Set("on", on)
	}
	_, err = api.Read(ctx, "hosts", query, &all)
	return all, err
}

// age returns the time since an RFC 3339 stamp in its largest unit.
func age(stamp string) string {
	at := timetext.Stored(stamp)
	switch d := max(0, time.Since(at)); {
	case at.IsZero():
		return "unknown"
	case d >= 48*time.Hour:
		return fmt.Sprintf("%dd", d/(24*time.Hour))
	case d >= time.Hour:
		return fmt.Sprintf("%dh", d/time.Hour)
	case d >= time.Minute:
		return fmt.Sprintf("%dm", d/time.Minute)
	default:
		return fmt.Sprintf("%ds", d/time.Second)
	}
}

func hostListTable(w io.Writer, all []model.Host) {
	table.Page(w)
	var notes []string
	hostsOf := map[string][]string{} // by note
	labelled := slices.ContainsFunc(all, func(h model.Host) bool { return len(h.Labels) > 0 })
	undoes := slices.ContainsFunc(all, func(h model.Host) bool { return h.Undo != nil })
	head := []string{"HOST", table.WideUnless(labelled, "LABELS"), "LEADS", "UPDATES", "LISTS", "NEEDS",
		table.WideUnless(undoes, "UNDO"), "+RELEASE", "+KERNEL", "STATE"}
	var rows [][]string
	for _, h := range all {
		own := statusNotes(w, h)
		if h.See != "" { // a cell would fold it
			h.State = h.BriefState
			own = slices.Insert(own, 0, "see `"+h.See+"`")
		}
		rows = append(rows, []string{h.Name, table.OrDash(label.Join(h.Labels)), table.OrDash(h.Leads...),
			describeUpdates(h), age(h.Refreshed), describeNeeds(h), describeUndo(h),
			hostreport.Release(h.Distribution), h.Kernel, describeHostState(h)})
		for _, note := range own {
			if hostsOf[note] == nil {
				notes = append(notes, note)
			}
			hostsOf[note] = append(hostsOf[note], h.Name)
		}
	}
	table.Grid(w, head, rows)
	if len(notes) > 0 {
		table.Row(w, "")
	}
	for _, note := range notes {
		table.Brief(w, "note", strings.Join(hostsOf[note], ", ")+": "+note)
	}
}

func describeUpdates(h model.Host) string {
	if h.Unknown != "" {
		return "unknown"
	}
	text := "0"
	if h.Updates > 0 {
		text = model.Counted(h.Updates, "package")
	}
	switch {
	case h.SecurityUnknown != "" && h.SecurityUpdates > 0:
		text += fmt.Sprintf(" (at least %d security)", h.SecurityUpdates)
	case h.SecurityUnknown != "":
		text += " (security unknown)"
	case h.SecurityUpdates > 0:
		text += fmt.Sprintf(" (%d security)", h.SecurityUpdates)
	}
	var phased int
	for _, one := range h.Packages {
		if one.LeftOut == system.LeftOutPhased {
			phased++
		}
	}
	if held := len(h.Packages) - h.Updates - phased; held > 0 {
		text += fmt.Sprintf(", %d left out", held)
	}
	if h.HeldSecurityUpdates > 0 {
		text += fmt.Sprintf(" (%d security)", h.HeldSecurityUpdates)
	}
	if phased > 0 {
		text += fmt.Sprintf(", %d phased", phased)
	}
	return text
}

// staleShown is how many unregistered units the column NEEDS names. An update of libc affects dozens.
const staleShown = 3

func describeNeeds(h model.Host) string {
	var needs []string
	switch h.NeedsReboot {
	case model.NeedYes:
		return "reboot: " + h.RebootReason
	case model.NeedUnknown:
		needs = []string{"reboot: unknown"}
	}
	if restarts := describeRestarts(h); restarts != "" {
		needs = append(needs, "restart: "+restarts)
	}
	return table.OrDash(needs...)
}

// describeRestarts names the services and units that run replaced code.
func describeRestarts(h model.Host) string {
	var restarts []string
	for _, service := range h.NeedsRestart {
		restarts = append(restarts, service+" ("+h.Replaced[service]+")")
	}
	if len(h.Stale) > staleShown {
		restarts = append(restarts, model.Counted(len(h.Stale), "unit"))
	} else {
		for _, unit := range slices.Sorted(maps.Keys(h.Stale)) {
			restarts = append(restarts, unit+" ("+h.Stale[unit]+")")
		}
	}
	return strings.Join(restarts, ", ")
}

// describeUndo says what `host undo` would take back.
func describeUndo(h model.Host) string {
	switch u := h.Undo; {
	case u == nil && h.Unknown != "", u != nil && u.Unknown != "":
		return "unknown"
	case u == nil:
		return "off"
	case len(u.Packages) > 0:
		return fmt.Sprintf("%s of %.10s", model.Counted(len(u.Packages), "package"), u.Patched)
	case len(u.Reverted) > 0 && len(u.Stays) > 0:
		return "partly undone"
	case len(u.Reverted) > 0:
		return "on the old versions"
	}
	return "nothing kept"
}

func describeHostState(h model.Host) string {
	switch {
	case h.Offline:
		return table.OrDash(h.State, "does not answer")
	case !h.Enabled:
		return table.OrDash(h.State, "not enabled")
	case h.AsOf != "" && h.Unknown == "":
		return table.OrDash(h.State, "as of "+age(h.AsOf)+" ago")
	}
	return table.OrDash(h.State)
}

// statusNotes returns a host's warnings, and the reason for each unknown value.
func statusNotes(w io.Writer, h model.Host) (notes []string) {
	if h.AsOf != "" {
		notes = append(notes, "a new answer takes longer: list again, or wait for it with --quick=false")
	}
	if h.RefreshError != "" {
		notes = append(notes, "the last refresh of the package lists has failed: "+h.RefreshError)
	}
	if h.Unknown != "" && !h.Offline {
		notes = append(notes, "the updates are unknown: "+h.Unknown)
	}
	if h.NeedsReboot == model.NeedUnknown && h.RebootReason != "" {
		notes = append(notes, "the need for a reboot is unknown: "+h.RebootReason)
	}
	if h.SecurityUnknown != "" {
		notes = append(notes, "the security updates are unknown: "+h.SecurityUnknown)
	}
	if len(h.Stale) > 0 {
		units := table.List(w, slices.Sorted(maps.Keys(h.Stale)), 5)
		notes = append(notes, "unregistered units run replaced code: "+units+"; reboot, or add --restart-others to your patch or schedule")
	}
	if units := needProtection(h.HostStatus); len(units) > 0 {
		notes = append(notes, "listening units are unprotected: "+table.List(w, units, 5)+"; see `theseus service register`")
	}
	if h.Undo != nil && h.Undo.Unknown != "" {
		notes = append(notes, "it is unknown what can be undone: "+h.Undo.Unknown)
	} else if h.Undo != nil {
		notes = append(notes, patch.StayNotes(h.Undo.Stays)...)
	}
	return append(notes, h.Warnings...)
}

// needProtection returns the unprotected listeners that serve more than their own host.
func needProtection(s model.HostStatus) []string {
	return lists.Without(s.Unprotected, func(name string) bool { return slices.Contains(s.HostBound, name) })
}
