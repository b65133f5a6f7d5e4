package e2e

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/otlptest"
)

// withCollector starts a collector, and returns a plan change that sends the members' spans to it.
func withCollector(t *testing.T) (c *otlptest.Collector, change func(*lab.Plan)) {
	c = &otlptest.Collector{}
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	return c, func(p *lab.Plan) { p.Env = append(p.Env, "OTEL_EXPORTER_OTLP_ENDPOINT="+s.URL) }
}

// checkTrace checks that a run's trace has the steps of a member's turn, from both before and after its re-exec.
// An exiting process waits only briefly for the collector, so a busy machine may lose some spans.
func checkTrace(t *testing.T, c *otlptest.Collector, b lab.Build, members ...*lab.Member) {
	t.Helper()
	check(t, lab.Until(testContext(t), "the spans of a member's turn", func() (bool, error) {
		all := c.Spans()
		whole := slices.ContainsFunc(members, func(m *lab.Member) bool {
			return !slices.ContainsFunc([]string{"draining", "leaving", "probation"}, func(step string) bool {
				return !sent(all, m.Name, step, "turn of "+m.Name, "upgrade to "+b.Version)
			})
		})
		return whole, fmt.Errorf("the collector has %v", all)
	}))
}

// sent reports whether a process sent a chain of spans with these names, each a child of the next.
func sent(all []otlptest.Span, process string, names ...string) bool {
	at := slices.IndexFunc(all, func(s otlptest.Span) bool { return s.Process == process && s.Name == names[0] })
	for _, name := range names[1:] {
		if at < 0 {
			return false
		}
		part := all[at]
		at = slices.IndexFunc(all, func(s otlptest.Span) bool { return s.Trace == part.Trace && s.ID == part.Parent && s.Name == name })
	}
	return at >= 0
}
