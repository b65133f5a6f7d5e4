package unit

import (
	"context"
	"sync/atomic"
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func countFullReads(h *fakehost.Host) *atomic.Int32 {
	var reads atomic.Int32
	h.On("GetAll "+app.Name, func() error {
		reads.Add(1)
		return nil
	})
	return &reads
}

func TestGlance_ReadsAllOnlyIfDisturbed(t *testing.T) {
	type testCase struct {
		props  fakehost.Props
		system string
		reads  int32
	}
	fakehost.Each(t, map[string]testCase{
		"undisturbed": {nil, "running", 0},
		"shutdown":    {nil, "stopping", 1},
		"stopped":     {fakehost.Inactive, "running", 1},
		"has a job":   {fakehost.Props{"Job": fakehost.Job{ID: 1}}, "running", 1},
		"has died":    {fakehost.Props{"NRestarts": uint32(1)}, "running", 1},
	}, func(h *fakehost.Host, c testCase) {
		h.Unit(app.Name, fakehost.Props{"InvocationID": []byte{7}}, c.props)
		h.Unit(fakehost.Manager, fakehost.Props{"SystemState": c.system})
		reads := countFullReads(h)
		s, err := app.Glance(h.Context())
		h.Check(err)
		fakehost.Equal(h, s.Invocation, "07")
		fakehost.Equal(h, reads.Load(), c.reads)
	})
}

func TestWithSnapshot_ReadsOnce(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit(app.Name)
		reads, look := countFullReads(h), WithSnapshot(h.Context())
		for _, ctx := range []context.Context{look, look, WithSnapshot(look), h.Context()} {
			_, err := app.State(ctx)
			h.Check(err)
		}
		fakehost.Equal(h, reads.Load(), 2)
	})
}

func TestUser_RootNeedsNoFullRead(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Unit(app.Name)
		h.Deny("GetAll " + app.Name)
		user, err := app.User(h.Context())
		h.Check(err)
		fakehost.Equal(h, user, "root")
	})
}

func TestBusy_LoadsNoUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Deny("Get " + app.Name)
		h.Deny("GetAll " + app.Name)
		var got []bool
		for _, next := range []fakehost.Props{{"ActiveState": "deactivating"}, fakehost.Failed, fakehost.Queued, nil} {
			busy, err := app.Busy(h.Context())
			h.Check(err)
			got = append(got, busy)
			h.Unit(app.Name, next)
		}
		fakehost.Equal(h, got, []bool{false, true, false, true})
	})
}
