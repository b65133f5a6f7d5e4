package notify

import (
	"flag"
	"fmt"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/endings"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

var update = flag.Bool("update", false, "write the golden files")

// worded returns the messages that are due, each with its text.
func worded(p ledger.Picture, past ...*model.Upgrade) []model.Notice {
	all := dueNotices(p, past...)
	for i, n := range all {
		for _, u := range append(p.Runs(), past...) {
			if n.Text == "" && u != nil && u.RunID() == n.About.Upgrade {
				all[i].Text = textOf(p, u)
			}
		}
	}
	return all
}

// A wait that needs nobody is announced only once it has lasted. Its golden file has the text that it would get.
func TestEndings_Messages(t *testing.T) {
	endings.Each(t, func(t *testing.T, name string, e endings.Ending[ledger.Picture]) {
		run := e.Picture.Upgrade
		var text string
		for _, n := range worded(e.Picture) {
			if n.About.Upgrade == run.RunID() {
				text += fmt.Sprintf("[%s]\n%s\n\n", n.Type, withCall(n, run, e.Patching.Calls).Text)
			}
		}
		if text == "" {
			text = "[none is due yet]\n" + textOf(e.Picture, run) + "\n"
		}
		endings.WantGolden(t, name, text, *update)
	})
}
