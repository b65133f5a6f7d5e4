package run

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// FollowUpgrade prints the transcript until the upgrade ends, reaches --hold-after, or needs a migration
// retried. It skips the lines in printed. If printed is nil, it skips the lines of earlier runs.
func FollowUpgrade(a *cli.App, c *cobra.Command, api *client.Client, printed []string) error {
	_, err := Follow(a, c, api, printed)
	return err
}

// FollowRequested follows an upgrade that this command requested, and fails if another operator rolls it
// back. before is the upgrade's state when the command began, if known.
func FollowRequested(a *cli.App, c *cobra.Command, api *client.Client, before client.Upgrade) error {
	last, err := Follow(a, c, api, EarlierTranscript(before))
	switch {
	case err != nil:
		return err
	case last.RolledBack():
		return &RolledBackError{last}
	case before.Status == "finished" && last.OfService():
		return checkInstances(c.Context(), api, last)
	}
	return nil
}

// FollowStarted follows the run that this command has just started, whatever other runs come and go.
func FollowStarted(a *cli.App, c *cobra.Command, api *client.Client, u client.Upgrade) error {
	if u.ID != "" {
		a.Tell(nil, "started run %s", target.Short(u.ID))
	}
	return FollowRequested(a, c, api.ForUpgrade(u.Archive).ForRun(u.ID), client.Upgrade{})
}

// checkInstances fails if an instance that an earlier command has upgraded is unhealthy now, or has drift. It also
// fails for an instance that the earlier command could not know.
func checkInstances(ctx context.Context, api *client.Client, u client.Upgrade) error {
	services, err := api.Services(ctx)
	if err != nil {
		return err
	}
	for _, s := range services {
		if !slices.ContainsFunc(u.Passes, func(p client.Pass) bool { return p.Service == s.Name }) {
			continue
		}
		for _, m := range s.Members {
			if missed(u, m) {
				return model.Problemf(model.Conflict, "%s has adopted %s since this upgrade started, and was not upgraded: "+
					"run `%s`, then repeat this command", m.Name, s.Name, CommandFor(u, "complete"))
			}
			upgraded := func(n client.Node) bool {
				return n.Name == m.Name && slices.Contains([]model.Step{model.StepDone, model.StepSkipped}, model.Step(n.Step))
			}
			if faults := m.Issues; (!m.Healthy || len(faults) > 0) && slices.ContainsFunc(u.Nodes, upgraded) {
				return model.Problemf(model.Refused, "this package was rolled out before, and %s on %s has a problem now: %s", s.Name, m.Name, cmp.Or(m.Reason, strings.Join(faults, "; ")))
			}
		}
	}
	return nil
}

// missed reports whether u is an uncompleted upgrade of all hosts that has no turn for an instance. After the
// completion, staging the package again gives it one.
func missed(u client.Upgrade, m model.ServiceMember) bool {
	if u.Completed || m.Registered || u.Selection[model.OptionOn] != "" {
		return false
	}
	return !slices.ContainsFunc(u.Nodes, func(n client.Node) bool { return n.Name == m.Name })
}

// Follow is like FollowUpgrade, and also returns the last state.
func Follow(a *cli.App, c *cobra.Command, api *client.Client, printed []string) (client.Upgrade, error) {
	last, err := Watch(a, c, api, printed)
	if err != nil {
		return last, err
	}
	if a.Lines() != a.Stdout {
		err = a.Show(c, last.Raw, StatusTable)
	}
	return last, errors.Join(err, ReportEnd(a, last))
}

// Watch writes the transcript until the upgrade ends or waits for an operator, and returns that state.
func Watch(a *cli.App, c *cobra.Command, api *client.Client, printed []string) (client.Upgrade, error) {
	lines := a.Lines()
	s := &transcriptPrinter{lines: lines, status: a.Stderr, printed: printed, whole: a.Asked() == "wide"}
	if a.OutTerminal && a.ErrTerminal {
		s.screen = OpenScreen(a.Stderr, a.Colour(), a.Size)
	}
	last, err := client.Follower{
		Client: api, Every: 500 * time.Millisecond, Silence: OutageTimeout, See: s.see, Lost: s.lost, Staging: s.staging,
		Until: needsOperator,
	}.Run(c.Context())
	if s.screen != nil {
		s.screen.Close(lines)
	}
	if err != nil {
		return last, cli.UnlessWaited(c.Context(), FollowEnd(last, err), detachedAdvice(last))
	}
	return last, nil
}

// OutageTimeout is how long to keep trying while no member responds.
const OutageTimeout = 5 * time.Minute

// needsOperator reports whether an unfinished upgrade is waiting for an operator.
func needsOperator(u client.Upgrade) bool { return waitsForRetry(u) || u.HeldAfter() }

// detachedAdvice describes how the upgrade continues after the command stops following it.
func detachedAdvice(last client.Upgrade) string {
	if last.Status == "" {
		return "could not follow the upgrade; watch it with theseus system upgrade status --follow"
	}
	what := titleOf(last)
	if last.RollBack == model.BackAsked {
		what = "the rollback"
	}
	if last.Paused != nil {
		return fmt.Sprintf("%s is paused by %s; resume it with %s", what, last.Paused.By, CommandFor(last, "resume"))
	}
	return what + " continues; watch it with " + CommandFor(last, "status") + " --follow"
}

// EarlierTranscript returns the transcript of a failed or finished upgrade, so that only new lines are printed.
func EarlierTranscript(u client.Upgrade) []string {
	if u.Status != "failed" && u.Status != "finished" {
		return nil
	}
	return u.Transcript
}

// followError is the error for losing track of an upgrade, which may still be running.
type followError struct {
	err  error
	last client.Upgrade
}

func (e *followError) Error() string { return "follow " + titleOf(e.last) + ": " + e.err.Error() }
func (e *followError) Unwrap() error { return e.err }

// Advice returns the remedy to print with the error.
func (e *followError) Advice() string {
	if e.last.Status == "" {
		return detachedAdvice(client.Upgrade{})
	}
	return titleOf(e.last) + " continues without this command; follow it again with: " + CommandFor(e.last, "status") + " --follow"
}

// FollowEnd explains the error with which following a run has ended.
func FollowEnd(last client.Upgrade, err error) error {
	if last.Outcome == model.OutcomeStopped && !ViewOf(last).Traits().Upgrade {
		return fmt.Errorf("%s was stopped by %s: `%s` shows which hosts are done", titleOf(last), last.AskedBy, CommandFor(last, "status"))
	}
	var answer *model.Error
	if errors.As(err, &answer) || errors.Is(err, client.ErrCleared) || errors.Is(err, client.ErrDropped) {
		return err
	}
	if why := ViewOf(last).Live().Interruption; why != "" && errors.Is(err, context.Canceled) {
		err = cli.Detached(why)
	}
	return &followError{err, last}
}

// RolledBackError is the error for an upgrade that another operator rolled back.
type RolledBackError struct{ Last client.Upgrade }

func (e *RolledBackError) Error() string {
	return "the upgrade was undone: " + e.Last.AskedBy + " requested a rollback"
}

// WentBack reports that no member runs the new version any more.
func (e *RolledBackError) WentBack() bool { return true }

// Stuck reports that the rollback needs no operator.
func (e *RolledBackError) Stuck() bool { return false }

// transcriptPrinter prints each transcript line once, or on a terminal passes it to the live screen.
type transcriptPrinter struct {
	lines, status io.Writer
	screen        *Screen // nil: there is no terminal

	whole   bool // lines are printed as they are stored
	printed []string
	mute    bool // the current outage was already reported
	noted   bool // Live.Note was printed
	data    meter

	stuck        string    // the current obstacle
	since        time.Time // when the upgrade became blocked
	lastObstacle string    // the obstacle last printed
}

// stuckAfter is how long an obstacle must last before it is printed. Most clear by themselves.
const stuckAfter = 5 * time.Second

// reportObstacle prints a lasting obstacle once, since the transcript has no line for it.
func (s *transcriptPrinter) reportObstacle(u client.Upgrade, r view.Run) {
	before := s.stuck
	if s.stuck = cmp.Or(blockedBy(u), soakAtPoint(r)); s.stuck == "" {
		s.lastObstacle = ""
		return
	}
	if before == "" {
		s.since = time.Now()
	}
	if s.stuck != s.lastObstacle && time.Since(s.since) >= stuckAfter {
		s.lastObstacle = s.stuck
		fmt.Fprintln(s.status, table.Printable("waiting: "+s.stuck))
	}
}

// soakAtPoint describes the soak before a point of no return, during which the transcript is silent, or returns "".
func soakAtPoint(r view.Run) string {
	w := r.WaitingFor
	if r.Point == nil || !r.Point.Next || w == nil || w.Until == "" || w.Timeout {
		return ""
	}
	return "it soaks until " + table.Seconds(w.Until) + ", before its point of no return; `" +
		kind.PackageCommand(r.Name, "complete") + "` goes on now"
}

func blockedBy(u client.Upgrade) string {
	switch {
	case u.WaitingFor != nil && u.WaitingFor.Why != "":
		return u.WaitingFor.Why
	case u.BeingReverted() != "":
		return u.BeingReverted() + " will be reverted once every other member is up"
	case u.Held() && !u.Over():
		return "paused by " + u.Paused.By + ": resume it with " + CommandFor(u, "resume")
	}
	return ""
}

func (s *transcriptPrinter) see(u client.Upgrade) {
	s.mute = false
	if s.printed == nil { // a plain follow shows only the current run
		s.printed = append([]string{}, u.Earlier()...)
		if s.screen != nil && u.Completed && !ViewOf(u).Traits().Versioned { // an operator who returns after a reboot wants the result
			s.printed = slices.Clone(u.Transcript)
		}
	}
	fresh := newTranscriptLines(s.printed, u.Transcript)
	s.printed = append(s.printed, fresh...)
	r, err := view.Decode(u.Raw)
	if err != nil {
		fmt.Fprintln(s.status, table.Printable(err.Error()))
	} else if !s.whole {
		fresh = r.ShownLines(len(fresh))
	}
	now := ViewOf(u).Live()
	if s.screen != nil {
		s.screen.See(u, now.Wording, fresh, facts(u, r, now))
		return
	}
	for _, line := range fresh {
		fmt.Fprintln(s.lines, table.Printable(line))
	}
	if now.Note != "" && !s.noted {
		s.noted = true
		fmt.Fprintln(s.status, table.Printable("note: "+now.Note))
	}
	s.reportObstacle(u, r)
	if hasMigrationProgress(u.Migration) {
		if line := s.data.line(*u.Migration); line != "" {
			fmt.Fprintln(s.status, table.Printable(line))
		}
	}
}

// facts returns the lines that the live screen shows besides members and transcript.
func facts(u client.Upgrade, r view.Run, now Live) (all []Fact) {
	add := func(name, text string) {
		if text != "" {
			all = append(all, Fact{Name: name, Text: text, Bad: name == "blocked by" || name == "cause"})
		}
	}
	add("note", now.Note)
	add("blocked by", blockedBy(u))
	var causes []string
	for _, e := range r.FailedTurns() {
		causes = append(causes, e.String())
	}
	add("cause", strings.Join(causes, "; "))
	if u.WaitingFor == nil {
		add("now", u.WorkingState)
	}
	if hasMigrationProgress(u.Migration) {
		add("data", dataText(*u.Migration))
	}
	if w := r.WaitingFor; w != nil {
		add("waits for", w.Awaited())
		if w.Until != "" {
			all = append(all, Fact{Name: "until", Until: w.Until, Text: "then " + w.Then})
		}
		add("you can", strings.Join(w.Choices, "; "))
	}
	return all
}

// staging reports once that a package is still being staged.
func (s *transcriptPrinter) staging(what string) {
	if s.screen != nil {
		s.screen.Await(what)
	} else if what != s.lastObstacle {
		s.lastObstacle = what
		fmt.Fprintln(s.status, table.Printable("waiting: "+what))
	}
}

// lost reports once per outage that no member responds.
func (s *transcriptPrinter) lost(err error) {
	if s.screen != nil {
		s.screen.Lost(err.Error())
	} else if !s.mute {
		s.mute = true
		fmt.Fprintln(s.status, table.Printable(fmt.Sprintf("no answer, retrying: %v", err)))
	}
}

// newTranscriptLines returns the transcript lines not yet printed. The server keeps only the last lines, so the overlap
// is the longest suffix of printed that is a prefix of transcript.
func newTranscriptLines(printed, transcript []string) []string {
	for k := range printed {
		if common := printed[k:]; len(common) <= len(transcript) && slices.Equal(common, transcript[:len(common)]) {
			return transcript[len(common):]
		}
	}
	return transcript
}
