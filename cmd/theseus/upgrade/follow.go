package upgrade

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
	"github.com/theseusd/theseus/cmd/theseus/live"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/kind/hostrun"
	"github.com/theseusd/theseus/internal/member/target"
	"github.com/theseusd/theseus/model"
)

// followUpgrade prints the transcript until the upgrade ends, reaches --hold-after, or needs a migration
// retried. It skips the lines in printed. If printed is nil, it skips the lines of earlier runs.
func followUpgrade(a *cli.App, c *cobra.Command, api *client.Client, printed []string) error {
	_, err := follow(a, c, api, printed)
	return err
}

// followRequested follows an upgrade that this command requested, and fails if another operator rolls it
// back. before is the upgrade's state when the command began, if known.
func followRequested(a *cli.App, c *cobra.Command, api *client.Client, before client.Upgrade) error {
	last, err := follow(a, c, api, earlierTranscript(before))
	switch {
	case err != nil:
		return err
	case last.RolledBack():
		return &rolledBackError{last}
	case before.Status == "finished" && last.OfService():
		return checkInstances(c.Context(), api, last)
	}
	return nil
}

// followStarted follows the run that this command has just started, whatever other runs come and go.
func followStarted(a *cli.App, c *cobra.Command, api *client.Client, u client.Upgrade) error {
	if u.ID != "" {
		a.Tell(nil, "started run %s", target.Short(u.ID))
	}
	return followRequested(a, c, api.ForUpgrade(u.Archive).ForRun(u.ID), client.Upgrade{})
}

// checkInstances fails if an instance that an earlier command has upgraded is unhealthy now, or has drift.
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

func follow(a *cli.App, c *cobra.Command, api *client.Client, printed []string) (client.Upgrade, error) {
	last, err := watch(a, c, api, printed)
	if err != nil {
		return last, err
	}
	if a.Lines() != a.Stdout {
		err = a.Show(c, last.Raw, upgradeTable)
	}
	return last, errors.Join(err, reportEnd(a, last))
}

// watch writes the transcript until the upgrade ends or waits for an operator, and returns that state.
func watch(a *cli.App, c *cobra.Command, api *client.Client, printed []string) (client.Upgrade, error) {
	lines := a.Lines()
	s := &transcriptPrinter{lines: lines, status: a.Stderr, printed: printed}
	if a.OutTerminal && a.ErrTerminal {
		s.screen = live.Open(a.Stderr, a.Colour(), a.Size)
	}
	last, err := client.Follower{
		Client: api, Every: 500 * time.Millisecond, Silence: outageTimeout, See: s.see, Lost: s.lost, Staging: s.staging,
		Until: needsOperator,
	}.Run(c.Context())
	if s.screen != nil {
		s.screen.Close(lines)
	}
	if err != nil {
		return last, cli.UnlessWaited(c.Context(), followEnd(last, err), detachedAdvice(last))
	}
	return last, nil
}

// outageTimeout is how long to keep trying while no member responds.
const outageTimeout = 5 * time.Minute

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
		return fmt.Sprintf("%s is paused by %s; resume it with %s", what, last.Paused.By, commandFor(last, "resume"))
	}
	return what + " continues; watch it with " + commandFor(last, "status") + " --follow"
}

// earlierTranscript returns the transcript of a failed or finished upgrade, so that only new lines are printed.
func earlierTranscript(u client.Upgrade) []string {
	if u.Status != "failed" && u.Status != "finished" {
		return nil
	}
	return u.Transcript
}

// reportEnd reports how a followed upgrade ended, or why it has not.
func reportEnd(a *cli.App, last client.Upgrade) error {
	switch {
	case last.RolledBack():
		return a.Tell(nil, "%s, asked by %s", last.FinalState, last.AskedBy)
	case last.Status == "failed":
		return &upgradeFailed{last}
	case waitsForRetry(last):
		return &migrationFailed{*last.Migration}
	case !last.Over() && (last.Restart || last.Hosts != nil || last.Point != nil && last.Point.Passed != ""):
		return a.Tell(nil, "paused by %s: check the cluster, then %s", last.Paused.By, commandFor(last, "resume"))
	case !last.Over():
		return a.Tell(nil, "paused by %s: check the cluster, then theseus system upgrade resume, or rollback", last.Paused.By)
	}
	a.Tell(nil, "%s: %s", last.Status, last.FinalState)
	if next := backgroundAdvice(last); next != "" {
		return a.Tell(nil, "%s", next)
	}
	if last.Completed || last.WaitingFor == nil {
		return nil
	}
	until := ""
	if last.WaitingFor.Until != "" {
		until = " (at " + last.WaitingFor.Until + ")"
	}
	return a.Tell(nil, "not completed: waits for %s%s; you can %s", last.WaitingFor.What, until, strings.Join(last.WaitingFor.Choices, "; "))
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
	return titleOf(e.last) + " continues without this command; follow it again with: " + commandFor(e.last, "status") + " --follow"
}

func followEnd(last client.Upgrade, err error) error {
	if last.Outcome == model.OutcomeStopped && (last.Hosts != nil || last.Restart) {
		return fmt.Errorf("%s was stopped by %s: `%s` shows which hosts are done", titleOf(last), last.AskedBy, commandFor(last, "status"))
	}
	var answer *model.Error
	if errors.As(err, &answer) || errors.Is(err, client.ErrCleared) || errors.Is(err, client.ErrDropped) {
		return err
	}
	if own, found := ownReboot(last); found && model.Step(own.Step) != model.StepWaiting && errors.Is(err, context.Canceled) {
		err = cli.Detached("this host, " + own.Name + ", reboots in its turn")
	}
	return &followError{err, last}
}

// rolledBackError is the error for an upgrade that another operator rolled back.
type rolledBackError struct{ last client.Upgrade }

func (e *rolledBackError) Error() string {
	return "the upgrade was undone: " + e.last.AskedBy + " requested a rollback"
}

func (e *rolledBackError) WentBack() bool { return true }
func (e *rolledBackError) Stuck() bool    { return false }

// upgradeFailed is the error for a failed upgrade.
type upgradeFailed struct{ last client.Upgrade }

func (e *upgradeFailed) Error() string {
	if e.last.Hosts != nil || e.last.Restart {
		return titleOf(e.last) + " failed: " + e.last.FinalState
	}
	text := "the upgrade failed: " + e.last.FinalState
	if ahead := e.at(model.StepDone, model.StepSkipped); len(ahead) > 0 && e.last.RollBack == "" {
		text += fmt.Sprintf("; on %s: %s", cmp.Or(e.last.To, "the new version"), strings.Join(ahead, ", "))
	}
	return text
}

// Advice returns the remedy to print with the error.
func (e *upgradeFailed) Advice() string {
	choices := "`" + commandFor(e.last, "why") + "` shows what you can do"
	if e.last.Hosts != nil {
		return "hosts: " + hostCounts(e.last) + "; " + choices + "; `" + commandFor(e.last, "status") + " -o wide` has the details"
	}
	if e.WentBack() && e.last.OfService() { // the hosts may have had different previous versions
		return "every host runs its previous version; " + choices
	}
	if e.WentBack() && e.last.From != "" {
		return "every member runs " + e.last.From + " now; " + choices
	}
	return choices
}

// Lengthy implements cli.Lengthy.
func (e *upgradeFailed) Lengthy() bool { return e.last.Hosts != nil }

// WentBack reports whether no member runs the new version any more, or whether every failed turn of a host was undone.
func (e *upgradeFailed) WentBack() bool {
	if e.last.Hosts != nil {
		return e.undoEnded(model.Undone) && !e.undoEnded("") && !e.Stuck()
	}
	if e.last.RollBack != "" {
		return e.last.RollBack == model.BackDone
	}
	return len(e.at(model.StepReverted)) > 0 && len(e.at(model.StepFailed, model.StepDone, model.StepSkipped)) == 0
}

// at returns the names of the members that are at one of these steps.
func (e *upgradeFailed) at(steps ...model.Step) (names []string) {
	for _, n := range e.last.Nodes {
		if slices.Contains(steps, model.Step(n.Step)) {
			names = append(names, n.Name)
		}
	}
	return names
}

// Stuck reports whether a rollback failed and needs an operator.
func (e *upgradeFailed) Stuck() bool {
	return e.last.RollBack == model.BackFailed || e.undoEnded(model.UndoFailed)
}

// undoEnded reports whether the undo of a failed host has this result.
func (e *upgradeFailed) undoEnded(result model.UndoResult) bool {
	return slices.ContainsFunc(e.last.Nodes, func(n client.Node) bool {
		return model.Step(n.Step) == model.StepFailed && hostrun.UndoResult(n.Host) == result
	})
}

// transcriptPrinter prints each transcript line once, or on a terminal passes it to the live screen.
type transcriptPrinter struct {
	lines, status io.Writer
	screen        *live.Screen // nil: there is no terminal

	printed []string
	mute    bool // the current outage was already reported
	noted   bool // the reboot of this command's host was announced
	data    meter

	stuck        string    // the current obstacle
	since        time.Time // when the upgrade became blocked
	lastObstacle string    // the obstacle last printed
}

// stuckAfter is how long an obstacle must last before it is printed. Most clear by themselves.
const stuckAfter = 5 * time.Second

// reportObstacle prints a lasting obstacle once, since the transcript has no line for it.
func (s *transcriptPrinter) reportObstacle(u client.Upgrade) {
	before := s.stuck
	if s.stuck = blockedBy(u); s.stuck == "" {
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

func blockedBy(u client.Upgrade) string {
	switch {
	case u.WaitingFor != nil && u.WaitingFor.Why != "":
		return u.WaitingFor.Why
	case u.BeingReverted() != "":
		return u.BeingReverted() + " will be reverted once every other member is up"
	case u.Held() && !u.Over():
		return "paused by " + u.Paused.By + ": resume it with " + commandFor(u, "resume")
	}
	return ""
}

func (s *transcriptPrinter) see(u client.Upgrade) {
	s.mute = false
	if s.printed == nil { // a plain follow shows only the current run
		s.printed = append([]string{}, u.Earlier()...)
	}
	fresh := newTranscriptLines(s.printed, u.Transcript)
	s.printed = append(s.printed, fresh...)
	if u.Hosts != nil {
		fresh = slices.Clone(fresh)
		for i, line := range fresh {
			fresh[i] = s.progressLine(u, line)
		}
	}
	if s.screen != nil {
		s.screen.See(u, fresh, facts(u))
		return
	}
	for _, line := range fresh {
		fmt.Fprintln(s.lines, table.Printable(line))
	}
	if note := ownRebootNote(u); note != "" && !s.noted {
		s.noted = true
		fmt.Fprintln(s.status, table.Printable("note: "+note))
	}
	s.reportObstacle(u)
	if u.Migration != nil && hasMigrationProgress(u) {
		if line := s.data.line(*u.Migration); line != "" {
			fmt.Fprintln(s.status, table.Printable(line))
		}
	}
}

// facts returns the lines that the live screen shows besides members and transcript.
func facts(u client.Upgrade) (all []live.Fact) {
	add := func(name, text string) {
		if text != "" {
			all = append(all, live.Fact{Name: name, Text: text, Bad: name == "blocked by" || name == "ended" && u.Status == "failed" && !u.RolledBack()})
		}
	}
	add("note", ownRebootNote(u))
	add("blocked by", blockedBy(u))
	if u.Hosts != nil {
		add("cause", strings.Join(failedTurns(u), "; "))
	}
	if u.WaitingFor == nil {
		add("now", currentActivity(u))
	}
	if hasMigrationProgress(u) {
		add("data", strings.TrimPrefix(dataLine(*u.Migration), "data: "))
	}
	if u.Over() {
		add("ended", u.FinalState)
	}
	if w := u.WaitingFor; w != nil {
		add("waits for", awaited(w))
		if w.Until != "" {
			all = append(all, live.Fact{Name: "until", Until: w.Until, Text: "then " + w.Then})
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
