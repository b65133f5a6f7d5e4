package run

import (
	"cmp"
	"encoding/json"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/legacy"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// HistoryCommand returns `theseus system upgrade history`.
func HistoryCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("history [NAME | ID]", "List past upgrades, patches and other runs, or show one in full", 0, 1, nil)
	c.Long = c.Short + `.

It lists the last twenty runs. With the name of a package or with --since, it goes
as far back as the receipts do. For a service, it marks the versions that
"theseus system upgrade rollback NAME --to VERSION" can return to.`
	var since string
	cli.TextVar(c.Flags(), &since, "since", "only the runs that have ended since this `TIME`, such as 2027-01-05 or 30d")
	cli.OwnVariable(c.Flags().Lookup("since"))
	c.RunE = func(c *cobra.Command, args []string) error {
		query := url.Values{}
		if since != "" {
			query.Set("since", since)
		}
		return a.With(c, func(api *client.Client) error {
			var raw json.RawMessage
			var notRun error
			if len(args) > 0 {
				_, notRun = api.Read(c.Context(), client.Path("system", "upgrade", "history", args[0]), nil, &raw)
				if notRun == nil {
					return a.Show(c, raw, table.Of(pastTable))
				}
				if !cli.Answered("", http.StatusNotFound)(notRun) || !target.IsPackage(args[0]) {
					return notRun
				}
				query.Set("name", args[0])
			}
			if _, err := api.Read(c.Context(), "system/upgrade/history", query, &raw); err != nil {
				return err
			}
			if notRun != nil && since == "" && strings.TrimSpace(string(raw)) == "[]" {
				return model.Problemf(model.NotFound, "the history holds no package or run %q: `theseus system upgrade history` lists the last runs", args[0])
			}
			return a.Show(c, raw, table.Of(historyTable))
		})
	}
	return c
}

// HistoryEntry holds the details of an ended run that the tables show.
type HistoryEntry struct {
	view.Past
	Runs       int
	Transcript []string
	Summary    view.Summary
	// FailedMigration is nil unless one had failed.
	FailedMigration *model.FailedMigration `json:"failed-migration"`
	Members         []struct {
		Name, Service, From, Runs, Step, Reason, Claimed, Out string
		Attempts                                              int

		FromDeb string `json:"from-deb"`
		RunsDeb string `json:"runs-deb"`
		Host    *model.HostWork
	}
}

// outcomeText returns the outcome, or the status of a run that has none.
func outcomeText(p view.Past) string {
	text := cmp.Or(Outcome(p.Outcome, p.AskedBy), p.Status)
	if p.Undone && p.Outcome == model.OutcomeFailed {
		text += ", undone"
	}
	return text + markText(p.TakenBack)
}

// markText follows the outcome of a patch. back may be nil.
func markText(back *model.TakenBack) string {
	if back == nil {
		return ""
	}
	return ", " + back.Mark
}

func pastView(p view.Past) View { return ViewOf(client.Upgrade{Restart: p.Restart, Hosts: p.Hosts}) }

func historyTable(w io.Writer, all []view.Past) {
	mixed := slices.ContainsFunc(all, func(p view.Past) bool { return !pastView(p).Traits().Upgrade })
	head := []string{"ID", table.WideUnless(mixed, "RUN"), "FROM", "TO", "OUTCOME", "STARTED", "TOOK", "BY"}
	marks := slices.ContainsFunc(all, func(p view.Past) bool { return len(p.CanReturnTo) > 0 })
	if marks {
		head = append(head, "CAN RETURN TO")
	}
	table.Head(w, append(head, "REASON")...)
	for _, p := range all {
		t := pastView(p).Traits()
		from, to := strings.TrimSpace(p.Service+" "+cmp.Or(p.FromLabel, p.From)), cmp.Or(p.ToLabel, p.To)
		if !t.Upgrade {
			to = "-"
		}
		if !t.Versioned {
			from = "-"
		}
		reason := p.Final
		if p.StartedBy == "" && !table.Wide(w) {
			reason = legacy.Failure(reason).Cause
		}
		if !t.Versioned && !table.Wide(w) {
			reason = table.Cut(reason, 60)
		}
		row := []string{ShownID(w, p.ID), t.Noun, from, to, outcomeText(p), table.Seconds(p.Started), p.Took, cmp.Or(p.OrderedBy, p.By)}
		if marks {
			row = append(row, cmp.Or(strings.Join(p.CanReturnTo, ", "), "-"))
		}
		table.Row(w, append(row, reason)...)
	}
}

func pastTable(w io.Writer, p HistoryEntry) {
	table.Row(w, "id", p.ID)
	table.Optional(w, "service", p.Service)
	subjectRow(w, pastView(p.Past).Traits(), versions(cmp.Or(p.FromLabel, p.From), cmp.Or(p.ToLabel, p.To), p.Restart))
	table.Row(w, "status", client.Standing(p.Status, p.Outcome, p.AskedBy))
	table.Row(w, "outcome", outcomeText(p.Past))
	table.Row(w, "reason", p.Final)
	if m := p.FailedMigration; m != nil {
		table.Row(w, "migration", m.Name+" failed: "+m.Error)
		table.Row(w, "its log", "theseus jobs log "+m.Job)
	}
	table.Row(w, "completed", table.Yes(p.Completed))
	table.Row(w, "staged by", p.By)
	table.Optional(w, "started by", p.StartedBy)
	table.Said(w, "later", p.Summary.Marks...)
	table.Row(w, "started", table.Seconds(p.Started))
	table.Row(w, "ended", table.Seconds(p.Ended))
	table.Row(w, "took", p.Took)
	table.Row(w, "runs", strconv.Itoa(p.Runs))
	table.Row(w, "")
	pastView(p.Past).WritePast(w, p)
	table.Row(w, "")
	for _, line := range p.Transcript {
		table.Row(w, line)
	}
}

func (upgradeView) WritePast(w io.Writer, p HistoryEntry) {
	table.Head(w, "MEMBER", "STEP", "FROM", "RUNS", "ATTEMPTS", "CLAIMED", "TURN TOOK", "REASON")
	for _, m := range p.Members {
		table.Row(w, m.Name, kind.StepWord(m.Step, m.Host), strings.TrimSpace(m.Service+" "+model.VersionLabel(m.From, m.FromDeb)), model.VersionLabel(m.Runs, m.RunsDeb), strconv.Itoa(m.Attempts), table.Seconds(m.Claimed), m.Out, m.Reason)
	}
}
