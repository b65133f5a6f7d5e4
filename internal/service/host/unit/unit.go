// Package unit stops, starts and inspects a systemd unit with systemctl.
package unit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/service/host/shell"
)

// Unit is a unit of the system's systemd.
type Unit struct {
	Name    string
	Timeout time.Duration // of each call
}

func (u Unit) systemctl(ctx context.Context, name, line string) shell.Outcome {
	return shell.Run(ctx, shell.Command{Name: "systemctl " + name + " " + u.Name, Line: line, Args: []string{u.Name}, Timeout: u.Timeout})
}

// Stop stops the unit, and cancels a start that still hangs.
func (u Unit) Stop(ctx context.Context) shell.Outcome {
	return u.systemctl(ctx, "stop", `exec systemctl --no-ask-password stop -- "$1"`)
}

// Kill kills the processes of a unit whose stop hangs, and waits for the stop.
func (u Unit) Kill(ctx context.Context) shell.Outcome {
	return u.systemctl(ctx, "kill", `systemctl --no-ask-password kill --signal=KILL -- "$1"; exec systemctl --no-ask-password stop -- "$1"`)
}

// Start starts the unit. It first resets the start limit, which a version that kept exiting has used up.
func (u Unit) Start(ctx context.Context) shell.Outcome {
	return u.systemctl(ctx, "start", `systemctl --no-ask-password reset-failed -- "$1" 2>/dev/null; exec systemctl --no-ask-password start -- "$1"`)
}

// Enable starts the unit, now and at every boot.
func (u Unit) Enable(ctx context.Context) shell.Outcome {
	return u.systemctl(ctx, "enable", `exec systemctl --no-ask-password enable --now -- "$1"`)
}

func (u Unit) show(ctx context.Context, properties string) (map[string]string, error) {
	o := u.systemctl(ctx, "show", `exec systemctl show --property=`+properties+` -- "$1"`)
	if o.Failure != "" {
		return nil, errors.New(o.Failure)
	}
	values := map[string]string{}
	for line := range strings.Lines(o.Stdout) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values[name] = value
	}
	return values, nil
}

// User returns the user that the unit runs as. It fails for a unit that systemd does not know.
func (u Unit) User(ctx context.Context) (string, error) {
	values, err := u.show(ctx, "LoadState,User")
	switch {
	case err != nil:
		return "", err
	case values["LoadState"] != "loaded":
		return "", fmt.Errorf("the unit %s is %s on this host: install the service first, or correct the manifest's field unit", u.Name, values["LoadState"])
	case values["User"] == "":
		return "root", nil
	}
	return values["User"], nil
}

// Processes returns the unit's main process and all others in its control group.
func (u Unit) Processes(ctx context.Context) ([]int, error) {
	values, err := u.show(ctx, "MainPID,ControlGroup")
	if err != nil {
		return nil, err
	}
	listed := values["MainPID"]
	if group := values["ControlGroup"]; group != "" {
		for _, mount := range []string{"/sys/fs/cgroup", "/sys/fs/cgroup/systemd"} { // cgroup v2, v1
			filepath.WalkDir(mount+group, func(file string, d fs.DirEntry, err error) error {
				if err == nil && d.Name() == "cgroup.procs" {
					raw, _ := os.ReadFile(file) // the group may be gone by now
					listed += " " + string(raw)
				}
				return nil
			})
		}
	}
	var pids []int
	for word := range strings.FieldsSeq(listed) {
		if pid, _ := strconv.Atoi(word); pid > 0 {
			pids = append(pids, pid)
		}
	}
	return pids, nil
}
