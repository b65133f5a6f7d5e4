package kernel

import (
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/godbus/dbus/v5"
	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// BootTime returns the start of this boot by the wall clock. A container boots when its process 1 starts.
func BootTime() time.Time {
	var up unix.Timespec
	unix.ClockGettime(unix.CLOCK_BOOTTIME, &up) // every supported kernel has this clock
	booted := time.Now().Add(-time.Duration(up.Nano()))
	const startField, tick = 19, 10 * time.Millisecond // the field is counted from the end of the name
	stat := disk.ReadText("/proc/1/stat")
	if fields := strings.Fields(stat[strings.LastIndex(stat, ")")+1:]); len(fields) > startField {
		ticks, _ := strconv.ParseInt(fields[startField], 10, 64) // the kernel writes a number
		return booted.Add(time.Duration(ticks) * tick)
	}
	return booted
}

// NeedsReboot reports whether the host below root needs a reboot, and why. release is the running kernel's
// release, and booted is the time of the boot.
func NeedsReboot(root, release string, booted time.Time) (model.Need, string) {
	k := readKernels(root, release)
	missed := k.missed(booted)
	switch {
	case k.newer(k.next) && missed == "":
		return model.NeedYes, "kernel " + k.next
	case disk.ChangedAfter(k.image(release), booted):
		return model.NeedYes, "a new build of kernel " + release // Debian reuses a kernel's name as long as its ABI is unchanged
	case disk.Exists(root + "/run/reboot-required"):
		packages, _ := os.ReadFile(root + "/run/reboot-required.pkgs") // optional
		if names := slices.Compact(slices.Sorted(strings.FieldsSeq(string(packages)))); len(names) > 0 {
			return model.NeedYes, natural.List(names, 3)
		}
		return model.NeedYes, "/run/reboot-required exists"
	case missed != "":
		return model.NeedUnknown, "kernel " + k.next + " was not booted"
	case k.pin != "", disk.Exists(k.image(release)), disk.Exists(root + "/run/systemd/container"): // a container has no kernel of its own
		return model.NeedNo, ""
	}
	return model.NeedUnknown, "the running kernel " + release + " is not in /boot"
}

// CheckInhibitors returns an error that names a process which blocks a shutdown. It returns nil on a host
// without logind.
func CheckInhibitors(ctx context.Context) error {
	if held, _ := os.ReadDir("/run/systemd/inhibit"); len(held) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	var all []struct {
		What, Who, Why, Mode string
		UID, PID             uint32
	}
	conn, err := dbus.ConnectSystemBus(dbus.WithContext(ctx))
	if err == nil {
		err = conn.Object("org.freedesktop.login1", "/org/freedesktop/login1").
			CallWithContext(ctx, "org.freedesktop.login1.Manager.ListInhibitors", 0).Store(&all)
	}
	if err != nil {
		return fmt.Errorf("ask logind whether a shutdown is inhibited: %w", err)
	}
	for _, one := range all {
		if strings.HasPrefix(one.Mode, "block") && slices.Contains(strings.Split(one.What, ":"), "shutdown") {
			return fmt.Errorf("%.80q (process %d) inhibits the shutdown: %.200q", one.Who, one.PID, one.Why)
		}
	}
	return nil
}
