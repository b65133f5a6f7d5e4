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
		if members[in.Member].Instance(in.Service).Healthy && !in.Stopped { // a report may be older than the stop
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
	if o.Outdated {
		parts[0] += ", on the old version"
	}
	parts = append(parts, "the data may no longer fit the old version, because "+Doubt(o))
	if o.Unknown { // a backup on record was made after that outage
		return strings.Join(append(parts, "`theseus service show` lists the backups"), "; ")
	}
	if backups := Backups(o, members); backups != "" {
		return strings.Join(append(parts, "the backup is "+backups), "; ")
	}
	return strings.Join(append(parts, "there is no backup from this outage"), "; ")
}

const unknownData = "an outage that is not on record has left the service held"

// Doubt says why the data of a converted outage may not fit the old version.
func Doubt(o *model.Outage) string {
	if len(o.Begun) == 0 {
		return unknownData
	}
	return "the migration " + Names(o.Begun) + " has begun"
}

// Copies names the copies that the rollbacks of an outage have made, or returns "".
func Copies(o *model.Outage) string {
	var all []string
	for _, c := range o.Copies {
		all = append(all, c.Path+" on "+c.Member)
	}
	return strings.Join(all, ", ")
}

// SavedAt returns the time of an outage's oldest backup, or the zero time.
func SavedAt(o *model.Outage) (oldest time.Time) {
	for _, in := range o.Instances {
		if in.SavedAt == "" {
			continue
		}
		if at := timetext.Stored(in.SavedAt); oldest.IsZero() || at.Before(oldest) {
			oldest = at
		}
	}
	return oldest
}

// UndoWarning says what a rollback with these risks would cost, or returns "" if it has none.
func UndoWarning(up *model.Upgrade, risks []string) string {
	if len(risks) == 0 {
		return ""
	}
	o := up.Outage
	text := "the undo of " + Names(o.Begun)
	switch saved := SavedAt(o); {
	case doubtful(o):
		text += " may drop any data, because a part of the backup command may have failed unnoticed"
	case !slices.Contains(risks, model.IgnoreWrites):
		text += " changes the data"
	case saved.IsZero():
		text += " may drop all writes since the migration"
	default:
		text += " may drop all writes since the backup of " + saved.UTC().Format(time.RFC3339)
	}
	if why := whyNoCopy(up); why != "" {
		return text + ", without a copy: " + why
	}
	return text + " (a copy is made first)"
}

// WhyNotUnasked returns the reason for a false MayGoBack.
func WhyNotUnasked(up *model.Upgrade, members map[string]model.Member) string {
	switch o, why := up.Outage, Irreversible(up, members); {
	case up.NoReturn != nil:
		return up.NoReturn.Reason
	case why != "":
		return why
	case o.CutOff:
		return "the database may still be at work"
	case o.Started != "":
		return "the service may have taken writes since the backup (" + o.Started + ")"
	case o.Served || tries(o):
		return "the service was started after the backup, and may have taken writes"
	case MayHaveServed(o, members):
		return "a removed host cannot show that it has taken no writes"
	case doubtful(o):
		return "the backup command has a pipe or several commands, and a part of it may have failed unnoticed"
	case backedUp(up, members):
		return whyNoCopy(up)
	}
	return "there is no backup"
}

// Continuation warns a run that begins on converted data. A migration's check also passes for code that is older than
// the data, so it cannot tell a revert from a correction.
func Continuation(o *model.Outage) string {
	if len(o.Begun) == 0 {
		return unknownData + ", so this version must fit the data as it is"
	}
	return "the migration " + Names(o.Begun) + " is not undone, so this version must fit the new form of the data"
}

// RevertDoubt describes a run for which MayBeRevert is true, and whose checks find no work.
func RevertDoubt(o *model.Outage) string {
	return Continuation(o) + "; its checks find no work, and neither would those of older code"
}

// StrandedText describes the hosts that stay held after the way back, with the remedy.
func StrandedText(o *model.Outage) string {
	return fmt.Sprintf("%s stays stopped on %s, which has never had the old version: upgrade again; or release "+
		"the service there, and adopt the old version",
		o.Package, natural.List(o.Stranded, 10))
}
