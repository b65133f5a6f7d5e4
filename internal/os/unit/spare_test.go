package unit

import (
	"context"
	"fmt"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// usedConnection returns the connection of a new operation, which has ended.
func usedConnection(h *fakehost.Host) *connection {
	ctx, b, end := app.session(h.Context())
	defer end()
	_, err := b.properties(ctx, app.Name)
	h.Check(err)
	return b.connection
}

func TestSpares_ReusedUntilBrokenOrOld(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		spares.keep = time.Hour
		first := usedConnection(h)
		fakehost.Equal(h, usedConnection(h) == first, true)

		h.On("GetAll "+app.Name, func() error {
			h.On("GetAll "+app.Name, nil)
			return fakehost.ErrHangUp
		})
		spares.keep = time.Millisecond
		second := usedConnection(h)
		fakehost.Equal(h, second == first, false)
		select {
		case <-second.raw.Context().Done():
		case <-time.After(5 * time.Minute):
			h.Error("the unused connection stays open")
		}
	})
}

func TestSpares_NotAfterMissingAnswer(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		spares.keep = time.Hour
		ctx, cancel := context.WithCancel(h.Context())
		defer cancel()
		h.On("GetAll frozen.service", func() error {
			cancel()
			<-h.Context().Done()
			return fakehost.ErrHangUp
		})
		_, err := Unit{Name: "frozen.service", Timeout: time.Hour}.State(ctx)
		h.Fails(err, "systemd does not answer")
		fakehost.Equal(h, len(spares.all), 0)
	})
}

func TestList_ManyUnits(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		var want, got []string
		for i := range 2*maxUnanswered + 1 {
			want = append(want, fmt.Sprintf("u%03d.service", i))
			h.Unit(want[i])
		}
		ctx, b, end := Unit{Timeout: time.Hour}.session(h.Context())
		defer end()
		all, err := b.list(ctx, "*.service")
		h.Check(err)
		for _, p := range all {
			got = append(got, p.name())
		}
		fakehost.Equal(h, got, want)
		h.Deny("GetAll u040.service")
		_, err = b.list(ctx, "*.service")
		h.Fails(err, "u040.service: denied")
	})
}
