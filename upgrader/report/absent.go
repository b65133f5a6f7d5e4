package report

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// chooseStage is the remedy when nothing is staged.
const chooseStage = "stage a package with `theseus system upgrade stage FILE`"

// Absent describes the state when no upgrade is on record, and returns a remedy.
func Absent(p ledger.Picture) (what, remedy string) {
	switch {
	case p.Staging != nil:
		unstage := kind.PackageCommand(target.Long(p.Staging.Archive), "unstage")
		return stagingText(p), "`theseus system upgrade status --follow` waits for it, and `" + unstage + "` cancels it; " +
			"to leave out a slow member, stage it again with `--exclude NAME`"
	case p.Release != nil && p.Release.Completed:
		return "nothing is staged; the upgrade to " + CompletedText(p.Release), chooseStage
	}
	return "nothing is staged", chooseStage
}

// stagingText describes the current staging, and names the members that it still waits for.
func stagingText(p ledger.Picture) string {
	s := p.Staging
	text := fmt.Sprintf("%s is being staged by %s through %s since %s", s.Archive.Title(), s.Uploader, p.Members[s.Receiver].Name, s.Started)
	if awaited := stagingAwaits(p); awaited != "" {
		text += ", and waits for " + awaited
	}
	return text
}

// stagingAwaits returns what the current staging waits for, or "" if it waits for no member.
func stagingAwaits(p ledger.Picture) string {
	s := p.Staging
	votes := s.Answers
	if s.Sealed {
		votes = s.Attests
	}
	var late []string
	for id, m := range p.Members {
		if _, voted := votes[id]; s.Awaits(id) && !voted {
			late = append(late, m.Name)
		}
	}
	natural.Sort(late)
	switch {
	case len(late) == 0:
		return ""
	case !s.Sealed:
		return strings.Join(late, ", ") + " to report free space"
	case len(late) == 1:
		return late[0] + " to verify its copy"
	}
	return strings.Join(late, ", ") + " to verify their copies"
}

// RefuseAbsent returns the error for an operation that needs an upgrade on record. During a staging, the
// error refers to that upload, so that a client can wait for it.
func RefuseAbsent(p ledger.Picture) error {
	what, remedy := Absent(p)
	refusal := model.Problemf(model.NotFound, "%s: %s", what, remedy)
	if p.Staging != nil {
		refusal.Awaits = stagingAwaits(p)
		return refusal.About("uploads", p.Staging.Archive.Digest)
	}
	return refusal.About("profiles", model.TrackingProfile)
}

// RefuseCompleted returns the error for a rollback of a completed upgrade.
func RefuseCompleted(up *model.Upgrade) error {
	return model.Problemf(model.Conflict, "%s was completed%s, and cannot be rolled back any more: %s", runName(up), completedAt(up), kind.Of(up).AfterCompletion)
}

// CompletedText says which version was completed, and when.
func CompletedText(up *model.Upgrade) string {
	return up.Archive.Title() + " was completed" + completedAt(up)
}

// completedAt returns " at TIME", or "" if the completion's line has been trimmed from the transcript.
func completedAt(up *model.Upgrade) string {
	for _, l := range ReadTranscript(up, nil) {
		if l.Completes() {
			return " at " + l.At
		}
	}
	return ""
}

// runName names a run, as in "the upgrade to 1.2.0".
func runName(up *model.Upgrade) string { return kind.Of(up).Name(up.Archive) }
