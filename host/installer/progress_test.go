package installer

import (
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/pkgmgr"
	"github.com/theseusd/theseus/host/system"
	"github.com/theseusd/theseus/host/undo"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func TestInstall_RetriesOnce(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		for _, step := range []struct {
			unit    fakehost.Props
			starts  bool
			failure string
		}{
			{fakehost.Inactive, true, ""},
			{fakehost.Props{"ActiveState": "active"}, false, ""},
			{fakehost.Props{"ActiveState": "inactive", "Job": fakehost.Job{ID: 1}, "FragmentPath": "/run/unit"}, false, ""},
			{fakehost.Props{"Job": fakehost.Job{}}, true, ""},
			{nil, false, "interrupted twice"},
		} {
			h.Unit(installUnit, step.unit)
			got, err := Advance(h.Context(), p, system.Config{}, append(libUpdate, model.PackageChange{Name: "removed", From: "1", To: "2"}))
			h.Check(err)
			h.Says(got.Failure, step.failure)
			fakehost.Equal(h, got.Done, step.failure != "")
			fakehost.Equal(h, strings.Contains(h.Calls(), "systemd-run"), step.starts)
		}
		pins := h.Read("/patch/preferences")
		h.Says(pins, "Package: lib\nPin: version 2")
		fakehost.Equal(h, strings.Contains(pins, "removed"), false)
	})
}

func TestInstall_WaitsForLock(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		h.Lock("/var/lib/dpkg/lock")
		got, err := Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		h.Says(got.Waits, "apt's lock is held")
		fakehost.Equal(h, p.Begun(), false)
	})
}

func TestInstall_WaitsForSkippedCheck(t *testing.T) {
	fakehost.Each(t, map[string]string{"patch": "", "undo": "/patch/" + pkgmgr.UndoRecord + "={}"}, func(h *fakehost.Host, record string) {
		p := aptPatch(h)
		h.Files(record)
		h.Lock("/var/lib/dpkg/lock")
		h.Check(Recheck(h.Context(), p, system.Config{}, libUpdate))
		h.Files("-/var/lib/dpkg/lock")
		got, err := Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		h.Says(got.Waits, "checked again")
		fakehost.Equal(h, p.Begun(), false)
	})
}

func TestInstall_InterruptedUndoOfEarlierPatch(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := undo.Patch(aptPatch(h))
		h.Files(p.File("attempt.1"), p.File(pkgmgr.UndoRecord)+`={"run":"first"}`, undo.KeptDir+undo.KeptRecord+`={"run":"second"}`)
		got, err := Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		h.Says(got.Failure, "no longer holds")
		fakehost.Equal(h, strings.Contains(h.Calls(), "systemd-run"), false)
	})
}

func TestInstall_Outcome(t *testing.T) {
	type testCase struct{ result, installed, failure string }
	fakehost.Each(t, map[string]testCase{
		"installed":     {"", "2", ""},
		"newer by hand": {"", "3", ""},
		"unchanged":     {"", "1", "lib is not at version 2"},
		"failed":        {"apt-get", "2", "apt-get failed: E: cause"},
	}, func(h *fakehost.Host, c testCase) {
		p := aptPatch(h)
		h.Files("/patch/result="+c.result, "/patch/install.log=E: cause")
		h.Prints("dpkg-query", "installed lib all "+c.installed)
		got, err := Advance(h.Context(), p, system.Config{}, append(libUpdate, model.PackageChange{Name: "dependency", To: "1"}))
		h.Check(err)
		h.Says(got.Failure, c.failure)
		fakehost.Equal(h, []bool{got.Done, p.Succeeded(), disk.Exists(p.Repository())}, []bool{true, c.failure == "", c.failure != ""})
		_, err = p.Changed(h.Context(), libUpdate) // without presentFile, as an earlier release left it
		h.Check(err)
	})
}

func TestInstall_Launch(t *testing.T) {
	type testCase struct{ call, complaint, failure string }
	fakehost.Each(t, map[string]testCase{
		"systemd 239": {"systemd-run OOMPolicy", "Unknown assignment: OOMPolicy=continue", ""},
		"no bus":      {"systemd-run", "Failed to connect to bus", "could not be started...Failed to connect to bus"},
	}, func(h *fakehost.Host, c testCase) {
		p := aptPatch(h)
		h.Answer(c.call, "echo "+c.complaint+" >&2; exit 1")
		got, err := Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		h.Says(got.Failure, c.failure)
		fakehost.Equal(h, p.Begun(), c.failure == "")
	})
}

func TestInstall_RepeatsWithoutShield(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		h.Check(Shield(h.Context(), p, []string{"app.service"}))
		const dropIn = "/run/systemd/system/app.service.d/" + unit.ShieldName
		h.Files("/patch/attempt.1", "/patch/attempt.2", "/patch/install.log", "/patch/result=apt-get", p.File(raisedFile), dropIn)
		got, err := Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		fakehost.Equal(h, got.Shielded, true)

		h.Check(Shield(h.Context(), p, nil))
		fakehost.Equal(h, disk.Exists(dropIn), false)
		_, err = Advance(h.Context(), p, system.Config{}, libUpdate)
		h.Check(err)
		h.Says(h.Calls(), "systemd-run")
	})
}

func TestInstall_FullDiskIsNotRepeated(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		h.Check(syscall.Mount("tmpfs", p.Dir, "tmpfs", 0, "size=1m"))
		defer syscall.Unmount(p.Dir, 0)
		h.Files("/patch/result=apt-get", p.File(raisedFile))
		fakehost.Equal(h, failedUnderShield(p), false)
	})
}

func TestAwaitEnd_NeedsResultAndEndOfUnit(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		p := aptPatch(h)
		fakehost.Equal(h, AwaitEnd(h.Context(), p, 100*time.Millisecond), false)
		h.Files("/patch/result")
		h.Unit(installUnit, fakehost.Props{"ActiveState": "deactivating"})
		fakehost.Equal(h, AwaitEnd(h.Context(), p, 100*time.Millisecond), false)
		h.Unit(installUnit, fakehost.Inactive)
		fakehost.Equal(h, AwaitEnd(h.Context(), p, 5*time.Minute), true)
	})
}
