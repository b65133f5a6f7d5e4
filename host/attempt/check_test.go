package attempt

import (
	"context"
	"testing"

	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

// A failure refuses the release, so it does not count once the question has been cut off.
func TestCheck_CutOff(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		ctx, cancel := context.WithCancel(h.Context())
		cancel()

		_, err := Check(ctx, hosttest.WholeHost, hosttest.FakeApp.Name, hosttest.NewImage, "fill")

		h.Fails(err, context.Canceled.Error())
	})
}
