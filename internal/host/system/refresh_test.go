package system

import (
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestRefreshes_Due(t *testing.T) {
	start := time.Now()
	working, failing := Refreshes{Succeeded: start}, Refreshes{Failed: start}
	var successes, failures int
	for minute := range 3*24*60 + 1 {
		now := start.Add(time.Duration(minute) * time.Minute)
		if working.Due(now) {
			working.Succeeded = now
			successes++
		}
		if failing.Due(now) {
			failing.Failed = now
			failures++
		}
	}
	if successes != 3 || failures != 72 {
		t.Errorf("three days had %d refreshes and %d retries, want 3 and 72", successes, failures)
	}
}

func TestRealApt_Refresh(t *testing.T) {
	type testCase struct {
		setUp, failure string
		updates        int
		fresh          bool
	}
	// This hook runs while the refresh holds its lock.
	const operator = `echo 'APT::Update::Pre-Invoke { "rm /etc/apt/apt.conf.d/hook; apt-get update"; };' >/etc/apt/apt.conf.d/hook`
	onRealHosts(t, apt{}, map[string]testCase{
		"first":         {updates: 1, fresh: true},
		"again":         {setUp: "apt-get update", updates: 1, fresh: true},
		"file source":   {setUp: "sed -i s/copy:/file:/ /etc/apt/sources.list; apt-get update", updates: 1, fresh: true},
		"broken source": {setUp: "rm -r /var/repo/bookworm", failure: "refresh the package lists", updates: 1},
		"no sources":    {setUp: "rm /etc/apt/sources.list", failure: "refresh: false"},
		"operator":      {setUp: operator, updates: 1},
	}, func(h *realHost, c testCase) {
		h.debian(update("lib", inSecurity))
		h.Files(PatchDir + "/")
		h.sh("touch -d 2020-06-01 /var/repo/*/Release\n" + c.setUp)
		h.Check(RefreshLists(h.Context(), apt{}))
		h.Says(LastRefreshes().Error, c.failure)
		pending, _ := apt{}.Pending(h.Context(), h.config)
		fakehost.Equal(h.Host, len(pending.Packages), c.updates)
		fakehost.Equal(h.Host, ListsRefreshed(apt{}).Year() > 2020, c.fresh)
		fakehost.Equal(h.Host, ListsRefreshed(apt{}).IsZero(), c.updates == 0)
		h.sh("test ! -e /var/lib/apt/theseus-refresh")
	})
}
