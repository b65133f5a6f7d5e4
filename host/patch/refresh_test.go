package patch

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestRefresh_StaysAway(t *testing.T) {
	fakehost.Each(t, map[string]func(*fakehost.Host){
		"off":        func(h *fakehost.Host) { h.Files(system.ConfigFile + "=refresh: false") },
		"disabled":   func(*fakehost.Host) { hosttest.Must(Disable("")) },
		"locked":     func(h *fakehost.Host) { h.Lock(hosttest.AptLock) },
		"installing": hosttest.BeginInstallation,
	}, func(h *fakehost.Host, setUp func(*fakehost.Host)) {
		hosttest.EnabledDebian(h)
		setUp(h)
		learnt, _ := wholeHost.Refresh(h.Context())
		fakehost.Equal(h, learnt, false)
		h.Says(h.Calls(), "")
	})
}

func TestRefresh_Failure(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Prints("cp")
		h.Answer("apt-get theseus-refresh", "echo E: Could not resolve; exit 100")
		fakehost.Equal(h, hosttest.Must(wholeHost.Refresh(h.Context())), true)
		fakehost.Equal(h, hosttest.Must(wholeHost.Refresh(h.Context())), false)
		s := hosttest.Must(wholeHost.Status(h.Context()))
		h.Says(s.RefreshError, "Could not resolve")
		h.Says(s.Refreshed, "")
		hosttest.Must(wholeHost.Freeze(h.Context(), "", nil, model.HostRun{}))
		s = hosttest.Must(wholeHost.Status(h.Context()))
		h.Says(s.RefreshError, "")
		hosttest.Must(time.Parse(time.RFC3339, s.Refreshed))
	})
}

func TestRefresh_GivesWayToPatch(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.EnabledDebian(h)
		h.Prints("cp")
		h.Answer("apt-get theseus-refresh", ": >/begun; while :; do :; done")
		go wholeHost.Refresh(h.Context())
		for !disk.Exists("/begun") {
			time.Sleep(time.Millisecond)
		}
		fakehost.Equal(h, hosttest.Must(wholeHost.Freeze(h.Context(), "run", nil, model.HostRun{})).Packages, libUpdate)
		fakehost.Equal(h, disk.Exists("/var/lib/apt/theseus-refresh"), false)
	})
}

func TestRefresh_FailureInPatch(t *testing.T) {
	fakehost.Each(t, map[string]string{"daily": "", "only in patches": "refresh: false"}, func(h *fakehost.Host, config string) {
		hosttest.EnabledDebian(h)
		h.Files(system.ConfigFile + "=" + config)
		hosttest.Must(wholeHost.Freeze(h.Context(), "", nil, model.HostRun{}))
		h.Answer("apt-get update", "echo E: Could not resolve; exit 100")
		_, err := wholeHost.Freeze(h.Context(), "", nil, model.HostRun{})
		h.Fails(err, "Could not resolve")
		h.Says(hosttest.Must(wholeHost.Status(h.Context())).RefreshError, "Could not resolve")
		fakehost.Equal(h, pkgmgr.LastRefreshes().Due(time.Now().Add(time.Hour)), true)
	})
}
