package proc

import (
	"slices"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/testrig/fakehost"
)

func TestStartTime_OfRunningAndEndedProcess(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		pid := h.Process(fakehost.Process{Started: 7})
		fakehost.Equal(h, Started(pid), 7)
		at, runs := StartTime(pid)
		_, nextRuns := StartTime(pid + 1)
		fakehost.Equal(h, []bool{at.Before(time.Now()), runs, nextRuns}, []bool{true, true, false})
	})
}

func TestMappings_WrittenOnlyIfShared(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/proc/7/maps=0-1 rw-p 0 0:0 1 /a\n1-2 r--s 0 0:0 1 /a\n2-3 rw-s 0 0:0 2 /b\n3-4 rw-p 0 0:0 0 [heap]\n")
		fakehost.Equal(h, slices.Equal(Mappings(7), []Use{{PID: 7, Kind: Mapped, Path: "/a"}, {PID: 7, Kind: Mapped, Path: "/b", Written: true}}), true)
	})
}

func TestHandles_OnlyOfDeletedFiles(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		h.Files("/proc/7/map_files/0-1 -> /a (deleted)", "/proc/7/map_files/1-2 -> /b", "/proc/7/fd/3 -> /c (deleted)")
		fakehost.Equal(h, Handles(7), map[string]string{"/a": "/proc/7/map_files/0-1", "/c": "/proc/7/fd/3"})
	})
}
