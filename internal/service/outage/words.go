package outage

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

// Hosts lists the hosts of some instances by name.
func Hosts(all []model.OutageInstance, members map[string]model.Member) string {
	var names []string
	for _, in := range all {
		if name := members[in.Member].Name; name != "" && !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return natural.List(names, 10)
}

// Names lists the migrations of some conversions.
func Names(all []model.Conversion) string {
	var names []string
	for _, c := range all {
		if !slices.Contains(names, c.Name) {
			names = append(names, c.Name)
		}
	}
	return strings.Join(names, ", ")
}

// Backups names the backups of an outage with their hosts, or returns "".
func Backups(o *model.Outage, members map[string]model.Member) string {
	var all []string
	for _, in := range present(o.Instances, members) {
		if in.Backup != "" {
			all = append(all, in.Backup+" on "+members[in.Member].Name)
		}
	}
	return strings.Join(all, ", ")
}

// Standing describes the instances and the data of an outage that waits for an operator.
func Standing(o *model.Outage, members map[string]model.Member) string {
	var held, healthy []model.OutageInstance
	for _, in := range present(o.Instances, members) {
		if in.Held {
			held = append(held, in)
		}
		if members[in.Member].Instance(in.Service).Healthy {
			healthy = append(healthy, in)
		}
	}
	parts := []string{"no instance of " + o.Package + " is healthy"}
	if len(healthy) > 0 {
		parts[0] = o.Package + " is healthy on " + Hosts(healthy, members)
	}
	if len(held) > 0 {
		parts[0] += ", and it is kept from starting on " + Hosts(held, members)
	}
	if !o.Converted() {
		return strings.Join(append(parts, "the data fits the old version"), "; ")
	}
	parts = append(parts, fmt.Sprintf("the data may no longer fit the old version, because the migration %s has begun", Names(o.Begun)))
	if backups := Backups(o, members); backups != "" {
		return strings.Join(append(parts, "the backup is "+backups), "; ")
	}
	return strings.Join(append(parts, "there is no backup from this outage"), "; ")
}

// UndoWarning says what a rollback would cost, or returns "" if it loses no write.
func UndoWarning(o *model.Outage) string {
	if !o.Converted() || !MayHaveServed(o) {
		return ""
	}
	since := "the migration"
	for _, in := range o.Instances {
		if in.SavedAt != "" {
			since = "the backup of " + timetext.Stored(in.SavedAt).UTC().Format(time.RFC3339)
		}
	}
	return fmt.Sprintf("the undo of %s may drop all writes since %s", Names(o.Begun), since)
}

// Continuation warns a run that begins on converted data. A migration's check also passes for code that is older than
// the data, so it cannot tell a revert from a correction.
func Continuation(o *model.Outage) string {
	return "the migration " + Names(o.Begun) + " is not undone, so this version must fit the new form of the data"
}
