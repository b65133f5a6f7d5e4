package notify

import (
	"flag"
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/text/scrub"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/endings"
)

var update = flag.Bool("update", false, "write the golden files")

func mustText(p ledger.Picture, u *model.Upgrade) string {
	text, err := textOf(p, u)
	if err != nil {
		panic(err)
	}
	return text
}

// worded returns the messages that are due, each with its text.
func worded(p ledger.Picture, past ...*model.Upgrade) []model.Notice {
	all := dueNotices(p, past...)
	for i, n := range all {
		for _, u := range append(p.Runs, past...) {
			if n.Text == "" && u != nil && u.RunID() == n.About.Upgrade {
				all[i].Text = mustText(p, u)
			}
		}
	}
	return all
}

// A wait that needs nobody is announced only once it has lasted. Its golden file has the text that it would get.
func TestEndings_Messages(t *testing.T) {
	endings.Each(t, func(t *testing.T, name string, e endings.Ending[ledger.Picture]) {
		run := e.Picture.Default()
		var text string
		for _, n := range worded(e.Picture) {
			if n.About.Upgrade == run.RunID() {
				text += fmt.Sprintf("[%s]\n%s\n\n", n.Type, withCall(n, run, e.Patching.Calls).Text)
			}
		}
		if text == "" {
			text = "[none is due yet]\n" + mustText(e.Picture, run) + "\n"
		}
		endings.WantGolden(t, name, text, *update)
	})
}

func TestText_QuotesNoOutput(t *testing.T) {
	reason := "schema: on n1, run failed (exit status 1): " + scrub.Quote("a; Key (email)=(ann@example.com) exists; b")
	u := &model.Upgrade{ID: "u", From: "1.0", Phase: model.PhaseFailed, Started: "2026-11-21T10:00:00Z", Final: reason,
		Archive: model.Archive{Service: "shop", Version: "2.0", Services: []model.ServiceBuild{{Name: "shop"}}},
		Members: []model.Progress{{ID: "1", Service: "shop", Step: model.StepReverted, Attempt: 1, Reason: reason}}}
	for _, n := range worded(ledger.Picture{Runs: []*model.Upgrade{u}, Members: map[string]model.Member{"1": {Name: "n1"}}}, nil) {
		if strings.Contains(n.Text, "ann@") || !strings.Contains(n.Text, "schema: on n1, run failed (exit status 1)") {
			t.Errorf("%s: %s", n.Type, n.Text)
		}
	}
}
