package run

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"pgregory.net/rapid"

	"github.com/theseusd/theseus/client"
)

// withRaw adds the profile from which the client would have read a run.
func withRaw(t *testing.T, u client.Upgrade) client.Upgrade {
	raw, err := json.Marshal(struct{ Params client.Upgrade }{u})
	if err != nil {
		t.Fatal(err)
	}
	u.Raw = raw
	return u
}

// Without a terminal, follow must print what blocks the upgrade, because the transcript has no line for it.
func TestFollow_PrintsBlockerOnce(t *testing.T) {
	var got strings.Builder
	s := &transcriptPrinter{lines: io.Discard, status: &got}
	u := client.Upgrade{Status: "working", WaitingFor: &client.WaitingFor{What: "the next member", Why: "n3 does not answer: start it"}}
	u = withRaw(t, u)
	s.see(u)
	if got.Len() > 0 {
		t.Errorf("printed too early: %q", got.String())
	}
	s.since = s.since.Add(-stuckAfter)
	s.see(u)
	s.see(u)
	if want := "waiting: n3 does not answer: start it\n"; got.String() != want {
		t.Errorf("got %q, want %q", got.String(), want)
	}
}

func TestFollow_TruncatedTranscript(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var all, printed []string
		gone := 0
		for n := range rapid.IntRange(1, 20).Draw(t, "looks") {
			for range rapid.IntRange(0, 5).Draw(t, "new") {
				all = append(all, fmt.Sprint("line ", len(all), " of look ", n))
			}
			// Never drop the last printed line: the server keeps more lines than arrive between two polls.
			gone = rapid.IntRange(gone, max(gone, len(printed)-1)).Draw(t, "gone")
			printed = append(printed, newTranscriptLines(printed, all[gone:])...)
		}
		if diff := cmp.Diff(all, printed); diff != "" {
			t.Fatalf("(-want +got):\n%s", diff)
		}
	})
}
