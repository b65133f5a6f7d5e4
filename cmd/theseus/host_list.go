package main

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/model"
)

func hostListCommand(a *cli.App) *cobra.Command {
	var on string
	c := cli.Leaf("list", "List the hosts with their pending updates, restarts and reboots", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			all, err := api.HostsOn(c.Context(), on)
			if on != "" {
				err = cli.TooNew(err, "--on")
			}
			if err != nil {
				return err
			}
			raw, err := json.Marshal(all)
			if err != nil {
				return err
			}
			return a.Show(c, raw, hostListTable)
		})
	})
	c.Long = c.Short + ".\n\nThe counts are based on the last refresh of apt's package lists. -o json also lists the packages."
	cli.SelectorVar(c.Flags(), &on, "on", "only the `HOSTS` with these labels or names, such as env=staging or n1,n2")
	return c
}

func hostListTable(w io.Writer, raw json.RawMessage) error {
	all, err := table.Decode[[]model.Host](raw)
	if err != nil {
		return err
	}
	var notes []string
	hostsOf := map[string][]string{} // by note
	labelled := slices.ContainsFunc(all, func(h model.Host) bool { return len(h.Labels) > 0 })
	undoes := slices.ContainsFunc(all, func(h model.Host) bool { return h.Undo != nil })
	table.Head(w, "HOST", table.WideUnless(labelled, "LABELS"), "LEADS", "UPDATES", "NEEDS",
		table.WideUnless(undoes, "UNDO"), "+KERNEL", "STATE")
	for _, h := range all {
		table.Row(w, h.Name, orDash(describeLabels(h.Labels)), orDash(h.Leads...),
			describeUpdates(h), describeNeeds(h), describeUndo(h), h.Kernel, describeHostState(h))
		for _, note := range hostNotes(h) {
			if hostsOf[note] == nil {
				notes = append(notes, note)
			}
			hostsOf[note] = append(hostsOf[note], h.Name)
		}
	}
	if len(notes) > 0 {
		table.Row(w, "")
	}
	for _, note := range notes {
		table.Said(w, "note", strings.Join(hostsOf[note], ", ")+": "+note)
	}
	return nil
}

func orDash(parts ...string) string {
	return cmp.Or(strings.Join(slices.DeleteFunc(parts, func(s string) bool { return s == "" }), ", "), "-")
}

func describeUpdates(h model.Host) string {
	if h.Unknown != "" {
		return "unknown"
	}
	text := strconv.Itoa(h.Updates)
	switch {
	case h.SecurityUnknown != "" && h.SecurityUpdates > 0:
		text += fmt.Sprintf(" (at least %d security)", h.SecurityUpdates)
	case h.SecurityUnknown != "":
		text += " (security unknown)"
	case h.SecurityUpdates > 0:
		text += fmt.Sprintf(" (%d security)", h.SecurityUpdates)
	}
	if held := len(h.Packages) - h.Updates; held > 0 {
		text += fmt.Sprintf(", %d held", held)
	}
	if h.HeldSecurityUpdates > 0 {
		text += fmt.Sprintf(" (%d security)", h.HeldSecurityUpdates)
	}
	return text
}

// staleShown is how many unregistered units the column NEEDS names. An update of libc affects dozens.
const staleShown = 3

func describeNeeds(h model.Host) string {
	var needs, restarts []string
	switch h.NeedsReboot {
	case model.NeedYes:
		return "reboot: " + h.RebootReason
	case model.NeedUnknown:
		needs = []string{"reboot: unknown"}
	}
	for _, service := range h.NeedsRestart {
		restarts = append(restarts, service+" ("+h.Replaced[service]+")")
	}
	for i, unit := range slices.Sorted(maps.Keys(h.Stale)) {
		if i == staleShown {
			restarts = append(restarts, fmt.Sprintf("%d more", len(h.Stale)-i))
			break
		}
		restarts = append(restarts, unit+" ("+h.Stale[unit]+")")
	}
	if len(restarts) > 0 {
		needs = append(needs, "restart: "+strings.Join(restarts, ", "))
	}
	return orDash(needs...)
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
		return orDash(h.State, "does not answer")
	case !h.Enabled:
		return orDash(h.State, "not enabled")
	}
	return orDash(h.State)
}

// hostNotes returns a host's warnings, and the reason for each unknown value.
func hostNotes(h model.Host) (notes []string) {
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
		units := strings.Join(slices.Sorted(maps.Keys(h.Stale)), ", ")
		notes = append(notes, "unregistered units run replaced code: "+units+"; use `theseus host patch --restart-others`, or else a reboot")
	}
	if len(h.Unprotected) > 0 {
		notes = append(notes, "listening units are unprotected: "+strings.Join(h.Unprotected, ", ")+"; see `theseus service register`")
	}
	if h.Undo != nil && h.Undo.Unknown != "" {
		notes = append(notes, "it is unknown what can be undone: "+h.Undo.Unknown)
	} else if h.Undo != nil {
		notes = append(notes, hostrun.StayNotes(h.Undo.Stays)...)
	}
	return append(notes, h.Warnings...)
}
