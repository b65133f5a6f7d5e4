package run

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/client"
)

// The transcript is silent during that soak, so a pipeline would seem to hang.
func TestTranscriptPrinter_SoakBeforePointOfNoReturn(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var printed strings.Builder
		printer := transcriptPrinter{lines: &printed, status: &printed}
		u := client.Upgrade{Status: "working", Raw: []byte(`{"Params":{"status":"working","point-of-no-return":{"next":true},
			"waiting-for":{"subject":"the end of the soak","what":"the end of the soak","until":"2026-01-02T03:04:05Z"}}}`)}
		for range 3 {
			printer.see(u)
			time.Sleep(stuckAfter)
		}
		if strings.Count(printed.String(), "waiting: it soaks until 2026-01-02T03:04:05Z") != 1 {
			t.Errorf("it has printed %q", printed.String())
		}
	})
}
