package kernel

import (
	"testing"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestCheckInhibitors_OnlyBlockedShutdown(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Inhibit("shutdown", "delay")
		h.Inhibit("sleep", "block")
		h.Check(CheckInhibitors(h.Context()))
		h.Inhibit("sleep:shutdown", "block")
		h.Fails(CheckInhibitors(h.Context()), `"backup"...inhibits the shutdown`)
		h.Files("-" + fakehost.Socket)
		h.Fails(CheckInhibitors(h.Context()), "ask logind")
	})
}
