package trace

import (
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestExporter_PartialSuccess(t *testing.T) {
	for answer, want := range map[string]string{
		"\x0a\x0b\x08\x01\x12\x07too old": `the collector rejected 1 spans: \"too old\"`,
		"\x0a\x00":                        "",
		"{}":                              "",
	} {
		x, log := run(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, answer) })
		recorder := &Recorder{Take: x.Take, Ratio: 1}
		_, span := Start(With(t.Context(), recorder.Begin("")), Client, "ask")
		span.Done(nil)
		x.Flush(t.Context())
		if !strings.Contains(log.String(), want) || want == "" && log.Len() > 0 {
			t.Errorf("the answer %q is logged as %q", answer, log)
		}
	}
}
