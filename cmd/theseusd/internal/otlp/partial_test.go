package otlp

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/theseusd/theseus/internal/member/trace"
)

func TestExporter_PartialSuccess(t *testing.T) {
	for answer, want := range map[string]string{
		"\x0a\x0b\x08\x01\x12\x07too old": `the collector rejected 1 spans: \"too old\"`,
		"\x0a\x00":                        "",
		"{}":                              "",
	} {
		x, log := run(t, func(w http.ResponseWriter, _ *http.Request) { io.WriteString(w, answer) })
		recorder := &trace.Recorder{Take: x.Take, Ratio: 1}
		_, span := trace.Start(trace.With(t.Context(), recorder.Begin("")), trace.Client, "ask")
		span.Done(nil)
		x.Flush(t.Context())
		if !strings.Contains(log.String(), want) || want == "" && log.Len() > 0 {
			t.Errorf("the answer %q is logged as %q", answer, log)
		}
	}
}
