package run

import (
	"fmt"
	"strings"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// ReportEnd reports how a followed run has ended, or why it has not.
func ReportEnd(a *cli.App, last client.Upgrade) error {
	r, err := view.Decode(last.Raw)
	if err != nil {
		return err
	}
	switch {
	case last.Status == "failed" && !last.RolledBack():
		return Failure(a, last)
	case waitsForRetry(last) && len(r.Causes) == 0: // a failed undo has no typed cause
		return &migrationFailed{*last.Migration}
	case waitsForRetry(last):
		return &Failed{screen: screenOf(r), format: a.Asked(), why: CommandFor(last, "why")}
	}
	s := screenOf(r)
	if advice := backgroundAdvice(last); advice != "" && last.Over() {
		s.Next = advice
	}
	fmt.Fprint(a.Stderr, "\n"+page(a.Asked(), a.Columns(), s.write))
	return nil
}

// Failure returns the error for a run that has failed.
func Failure(a *cli.App, last client.Upgrade) error {
	r, err := view.Decode(last.Raw)
	if err != nil {
		return err
	}
	return &Failed{screen: screenOf(r), wayBack: ViewOf(last).WayBack(), format: a.Asked(), why: CommandFor(last, "why")}
}

// Failed is the error for a run that has failed, or whose migration has.
type Failed struct {
	screen  screen
	wayBack WayBack
	format  string
	why     string // the command that explains it again
}

func (e *Failed) Error() string { return e.screen.Headline }

// Causes implements cli.Explained.
func (e *Failed) Causes() (all []string) {
	for _, evidence := range e.screen.Evidence {
		all = append(all, evidence.String())
		all = append(all, evidence.Logs...)
	}
	return all
}

// Page implements cli.Explained.
func (e *Failed) Page(columns int) string { return page(e.format, columns, e.screen.writeBody) }

// Advice returns the remedy for the error's JSON form.
func (e *Failed) Advice() string {
	return strings.TrimSpace(e.screen.Next + " `" + e.why + "` shows what you can do")
}

// WentBack reports whether the failed change was taken back everywhere.
func (e *Failed) WentBack() bool { return e.wayBack.Undone }

// Stuck reports whether a rollback failed and needs an operator.
func (e *Failed) Stuck() bool { return e.wayBack.Failed }
