package e2e

import (
	"fmt"
	"net/http/httptest"
	"slices"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/internal/testrig/otlptest"
)

// collecting has the members of a plan send their spans to a collector.
func collecting(t *testing.T) (c *otlptest.Collector, change func(*lab.Plan)) {
	c = &otlptest.Collector{}
	s := httptest.NewServer(c)
	t.Cleanup(s.Close)
	return c, func(p *lab.Plan) { p.Env = append(p.Env, "OTEL_EXPORTER_OTLP_ENDPOINT="+s.URL) }
}

// traced checks that the steps of a member's turn are in the trace of a run, from the process before its
// re-execution and from the one after it. A process that ends does not wait long for a collector: on a
// busy machine that misses some of them.
func traced(t *testing.T, c *otlptest.Collector, b lab.Build, members ...*lab.Member) {
	t.Helper()
	check(t, lab.Until(within(t), "the spans of a member's turn", func() (bool, error) {
		all := c.Spans()
		whole := slices.ContainsFunc(members, func(m *lab.Member) bool {
			return !slices.ContainsFunc([]string{"draining", "leaving", "probation"}, func(step string) bool {
				return !sent(all, m.Name, step, "turn of "+m.Name, "upgrade to "+b.Version)
			})
		})
		return whole, fmt.Errorf("the collector has %v", all)
	}))
}

// sent reports whether a process has sent one span with the first name, which is a part of one with the
// next name, and so on.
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
