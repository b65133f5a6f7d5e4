//go:build thorough

package browser

import (
	"regexp"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report"
	"github.com/theseusd/theseus/upgrader/report/endings"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// answersOfEnding returns the daemon's answers at a recorded ending, and the summary among them.
func answersOfEnding(e endings.Ending[ledger.Picture]) (map[string]any, *view.Summary) {
	up := e.Picture.Default()
	e.Picture.Calls = e.Patching.Calls
	profile := report.Profile(e.Picture, up)
	var peers []model.Peer
	for _, row := range up.Members {
		m := e.Picture.Members[row.ID]
		peers = append(peers, model.Peer{ConsensusID: m.ID, Name: m.Name, Version: m.Version})
	}
	answers := answersOf(e.Picture)
	answers["profiles/"+model.TrackingProfile] = profile
	answers["runs/"+up.ID+"/status"] = profile
	answers["system/consensus/peers"] = peers
	answers["system/upgrade/transcript"] = report.Lines(up, nil)
	answers["info"] = model.Info{Errors: []string{}}
	e.Patching.Calls = append([]model.OperatorCall{}, e.Patching.Calls...)
	answers["hosts/status"] = e.Patching
	return answers, profile.Params["summary"].(*view.Summary)
}

var internalWords = regexp.MustCompile(`\b(unproven|untried|unapproved|held|claimed|admitted|attested|replayed)\b`)

func TestEndings_SaidOnce(t *testing.T) {
	answers := map[string]map[string]any{}
	summaries := map[string]*view.Summary{}
	endings.Each(t, func(_ *testing.T, name string, e endings.Ending[ledger.Picture]) { // its clock is not for a browser
		if !e.Picture.Default().Completed { // otherwise the ship is at rest
			answers[name], summaries[name] = answersOfEnding(e)
		}
	})
	for name, summary := range summaries {
		t.Run(name, func(t *testing.T) {
			o := newOperator(t, answers[name], Desk)
			o.check(o.Visit("Ship"))
			o.showsOnce(summary.Headline)
			o.sees("ship-" + name)
			o.showsPlainly(summary)
			for _, evidence := range summary.Evidence {
				o.showsOnce(evidence.Cause)
			}
			if answers[name]["hosts/status"].(model.Patching).InUse() {
				o.check(o.Visit("Now"))
				o.sees("now-"+name, "The way of the updates", "Time line")
				o.showsPlainly(summary)
			}
		})
	}
}

// showsPlainly checks that the page has no internal word and no open log, and repeats nothing of a summary.
func (o operator) showsPlainly(summary *view.Summary) {
	o.t.Helper()
	text, err := o.Text()
	o.check(err)
	if word := internalWords.FindString(text); word != "" {
		o.t.Errorf("the page has the word %q:\n%s", word, text)
	}
	said := []string{summary.Headline, summary.Next}
	for _, evidence := range summary.Evidence {
		said = append(said, evidence.Cause)
		for _, log := range evidence.Logs {
			if strings.Contains(text, log) {
				o.t.Errorf("the log is not folded:\n%s", text)
			}
		}
	}
	for _, one := range said {
		if one != "" && strings.Count(text, one) > 1 {
			o.t.Errorf("the page repeats %q:\n%s", one, text)
		}
	}
}
