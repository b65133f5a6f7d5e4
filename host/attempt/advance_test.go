package attempt

import (
	"os"
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// The tree has no migration, so a start shows as a refusal that has run nothing.
func TestAdvance_RecordWithoutSupervisor(t *testing.T) {
	type testCase struct {
		begun, start bool
		want         string
	}
	fakehost.Each(t, map[string]testCase{
		"never launched":     {start: true, want: "it could not be started"},
		"killed at its work": {begun: true, start: true, want: "its supervisor ended without a result"},
		"reported as begun":  {want: "its supervisor ended without a result"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		p := place{hosttest.FakeApp}
		hosttest.PutJSON(h, p.file(orderFile), order{ID: "a", Migration: "fill", Image: hosttest.NewImage, Boot: records.BootID()})
		if c.begun {
			h.Check(os.WriteFile(p.file(begunFile), nil, 0o600))
		}
		s, err := Advance(h.Context(), hosttest.WholeHost, p.Name, hosttest.NewImage, host.AttemptOrder{ID: "a", Migration: "fill", Start: c.start})
		h.Check(err)
		fakehost.Equal(h, strings.HasPrefix(s.Failure.Reason, c.want), true)
	})
}
