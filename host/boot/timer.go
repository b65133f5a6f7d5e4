package boot

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
)

const (
	timerUnit   = "theseus-trial.timer"
	timerFile   = "/etc/systemd/system/" + timerUnit
	serviceFile = "/etc/systemd/system/theseus-trial.service"
)

// The units depend on nothing, so that they run without /var and in emergency mode. Only trialArgs start them.
const (
	timerText = `[Unit]
Description=Time limit for a new kernel to reach a member of Theseus
DefaultDependencies=no
IgnoreOnIsolate=yes
%s
[Timer]
OnStartupSec=5min
AccuracySec=1s
`
	// A forced reboot still sends SIGTERM and unmounts, but waits for no stop job, which may need the network.
	serviceText = `[Unit]
Description=Reboot into the old kernel, because the new one has reached no member of Theseus
DefaultDependencies=no
SuccessAction=reboot-force

[Service]
Type=oneshot
`
)

func condition(marker string) string { return "ConditionKernelCommandLine=" + marker + "\n" }

func writeTimer(marker string) error {
	if err := write(serviceFile, serviceText); err != nil {
		return err
	}
	return write(timerFile, fmt.Sprintf(timerText, condition(marker)))
}

// TimerRuns reports whether this boot is a trial that ends in a reboot unless StopTimer is called. It needs no root.
func TimerRuns() bool {
	text := readText(timerFile)
	return slices.ContainsFunc(kernelArgs(), func(arg string) bool { return strings.Contains(text, condition(arg)) })
}

// StopTimer stops the timer, and removes its units.
func StopTimer(ctx context.Context) error {
	if TimerRuns() {
		if _, err := run(ctx, "systemctl", "stop", timerUnit); err != nil {
			return err
		}
	}
	return errors.Join(remove(timerFile), remove(serviceFile))
}
