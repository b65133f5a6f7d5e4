package control

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// FirstNote returns the first transcript line of a run.
func FirstNote(p ledger.Picture, up *model.Upgrade, o model.Options, by string) string {
	verb := rollout.NoteStarted
	if up.Runs > 0 {
		verb += " again"
	}
	from, to := service.Versions(up)
	note := fmt.Sprintf("%s by %s: %s, %s per member, probation %s",
		verb, by, kind.Of(up).Change(up.Archive, p.Cluster.Version, from, to), timetext.Span(o.Deadline), timetext.Span(o.Probation))
	if only := kind.Of(up).Only(up.Archive); len(only) > 0 {
		note += ", only " + strings.Join(report.Names(p, only), ", ")
	}
	for _, name := range option.Selection() {
		switch value := o.More[name]; {
		case value == "":
		case name == model.OptionRequireApproval:
			note += ", with an approval"
		default:
			note += fmt.Sprintf(", %s %.200s", name, value)
		}
	}
	if o.Force {
		note += ", with --force"
	}
	if limit := o.More[model.OptionMaxUnavailable]; limit != "" {
		note += ", max-unavailable " + limit
		if strings.HasSuffix(limit, "%") && kind.Of(up).RestartsMember {
			note += fmt.Sprintf(" (%d of %d members)", manifest.Unavailable(limit, len(p.Members)), len(p.Members))
		}
	}
	if o.Window != "" {
		note += ", in the window " + o.Window
	}
	if o.OnFailure != "" {
		note += "; rolls back automatically if a member fails"
	}
	if o.HoldAfter > 0 {
		note += fmt.Sprintf("; pauses after %d", o.HoldAfter)
	}
	if o.Backup == model.BackupNone {
		note += "; without a backup"
	}
	if len(o.Exclude) > 0 {
		note += "; leaves out " + strings.Join(report.Names(p, o.Exclude), ", ")
	}
	if kind.Of(up).TakesHost {
		return note
	}
	if len(o.Exclude) > 0 {
		note += ", which completion waits for"
	}
	return note + "; " + completionText(p, up, o)
}

// completionText says how a run with these options is completed, and until when it can
// be rolled back.
func completionText(p ledger.Picture, up *model.Upgrade, o model.Options) string {
	if point := report.PointOf(up); point != nil {
		before := "does not wait"
		switch {
		case point.Passed != "":
			return "is past its point of no return"
		case o.Hold:
			before = "waits for `" + kind.Command(up, "complete") + "`"
		case o.Soak > 0 && !service.StartsAtPoint(up):
			before = "soaks for " + timetext.Span(o.Soak)
		}
		return before + " before its point of no return: " + strings.Join(point.When, ", ")
	}
	back := "can be rolled back until then"
	if why := report.BoundText(p, up); why != "" {
		back = "cannot be rolled back (" + why + ")"
	}
	switch {
	case o.Hold, o.Mode == model.ModeBackground:
		return "waits for `" + kind.Command(up, "complete") + "` at the end, and " + back
	case o.Soak > 0:
		return fmt.Sprintf("soaks for %s at the end, %s, and completes", timetext.Span(o.Soak), back)
	}
	return "completes immediately at the end, and cannot be rolled back after that"
}

// AcceptedFindings describes the findings that the operator ignored, for the transcript.
func AcceptedFindings(by string, found []model.Finding) string {
	var accepted []string
	for _, f := range found {
		if !f.Ignored {
			continue
		}
		what := f.What
		if f.Measured != "" {
			what += ", " + f.Measured
		}
		if f.Member != "" {
			what = f.Member + ": " + what
		}
		accepted = append(accepted, fmt.Sprintf("%s (%s)", f.Name, what))
	}
	if len(accepted) == 0 {
		return ""
	}
	return "; accepted by " + by + ": " + strings.Join(accepted, ", ")
}
