package patch

import (
	"cmp"
	"context"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/attempt"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/kernel"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// initName stands for process 1 in lists of units.
const initName = "systemd"

// rebootOnly matches the units that cannot be restarted safely.
var rebootOnly = lazyregexp.New(`^(` + strings.Join([]string{
	// A restart would end sessions, or break the clients of the bus.
	`dbus(-broker)?|.*getty|user|gdm3?|lightdm|sddm|xdm|emergency|rescue`,
	// It would cut the network, which may carry the cluster's traffic.
	`networking|network|ifup|systemd-networkd|NetworkManager|ModemManager|wpa_supplicant.*`,
	`openvpn.*|tinc|ipsec|(open|libre|strong)swan.*|frr|quagga|bird6?`,
	// It would stop guests, or take their file systems away.
	`lx[cd].*|incus.*|systemd-nspawn|libvirt.*|virtlo(g|ck)d|xendomains|zfs-fuse`,
	// It would run a script of the boot again.
	`rc-local|cloud-(init.*|config|final)`,
}, "|") + `)(@.*)?\.service$`)

// ownUnits returns the units of Theseus itself.
func (l Local) ownUnits() []string {
	own := []string{"theseusd.service", "theseus-service-helper.service", "theseus-patch.service",
		unit.Of(cmp.Or(l.Daemon, os.Getpid()))}
	services, _ := records.ServicesBelow(l.Root) // Needs reports the error
	for _, s := range services {
		own = append(own, attempt.UnitOf(s.Name))
	}
	return own
}

// otherProcesses returns the processes of the units that are neither Theseus's own, nor its services, nor ignored.
func (l Local) otherProcesses(services []running) map[string][]int {
	all := map[string][]int{initName: {1}}
	for _, pid := range proc.All() {
		if name := unit.Of(pid); name != "" && !proc.InContainer(pid) {
			name = cmp.Or(unit.LingeringManager(pid), name)
			all[name] = append(all[name], pid)
		}
	}
	known := l.knows(services)
	maps.DeleteFunc(all, func(name string, _ []int) bool { return known(name) })
	return all
}

// knows returns a function that reports whether a unit is Theseus's own, one of its services, or ignored.
func (l Local) knows(services []running) func(name string) bool {
	c, _ := l.hostConfig() // without a valid file, nothing is ignored
	names := l.ownUnits()
	for _, r := range services {
		names = append(names, r.unit.Name)
	}
	return func(name string) bool { return slices.Contains(names, name) || c.Ignores(name) }
}

// others finds the other units that run replaced code, or will after the patch.
func (l Local) others(ctx context.Context, services []running, patch footprint) (o host.Others, err error) {
	if l.Root != "" || !disk.Exists("/run/systemd/private") {
		return o, nil
	}
	o.Stale = map[string]string{}
	booted := kernel.BootTime()
	processes := l.otherProcesses(services)
	for _, name := range slices.Sorted(maps.Keys(processes)) {
		code := instance.LoadedCode(processes[name], nil, records.TreesDir)
		unitFiles := packagedUnitFiles(name)
		changed := func(file string) bool { return instance.ChangedSince(file, booted) }
		for _, file := range unitFiles {
			code.Add(file)
		}
		if code.Replaced == "" && !patch.replaces(code) && !slices.ContainsFunc(unitFiles, changed) {
			continue
		}
		var now unit.State
		if name != initName {
			if now, err = (unit.Unit{Name: name, Timeout: time.Minute}).State(ctx); err != nil {
				return o, err
			}
			timerJob := now.Duty == unit.Job && now.HasStarter && !now.Enabled && !rebootOnly.MatchString(name)
			endsSoon := !now.Active || timerJob && time.Since(now.ActiveSince) < time.Hour
			ofUser := !slices.ContainsFunc(processes[name], func(pid int) bool { return slices.Contains(now.Processes, pid) })
			if endsSoon || ofUser {
				continue
			}
			code.AddSources(now.Processes[0], unitFiles)
		}
		if code.Replaced != "" {
			o.Stale[name] = code.Replaced
			o.OldFiles = append(o.OldFiles, code.Old...)
		} else if !patch.replaces(code) {
			continue
		}
		stopsTheseus := slices.ContainsFunc(l.ownUnits(), func(own string) bool { return slices.Contains(now.StopsWith, own) })
		switch {
		case rebootOnly.MatchString(name) || now.RefusesRestart || stopsTheseus:
			o.Reboot = append(o.Reboot, name)
		case now.Duty != unit.Job || now.Enabled: // a job must not run twice
			o.Restart = append(o.Restart, name)
		}
	}
	return o, nil
}

// packagedUnitFiles returns the file and the drop-ins that a unit has from packages. An update writes every file of
// its package, so these also stand for code that the processes do not show. That guess does not justify a reboot.
func packagedUnitFiles(name string) (files []string) {
	if rebootOnly.MatchString(name) {
		return nil
	}
	if template, _, found := strings.Cut(name, "@"); found {
		name = template + "@.service"
	}
	own, err := os.Lstat("/etc/systemd/system/" + name)
	for _, dir := range []string{"/lib/systemd/system/", "/usr/lib/systemd/system/"} {
		dropIns, _ := filepath.Glob(dir + name + ".d/*.conf") // a malformed pattern matches nothing
		files = append(files, dropIns...)
		if err != nil || !own.Mode().IsRegular() {
			files = append(files, dir+name)
		}
	}
	return files
}

// RestartLimit is how long RestartOthers waits for one unit.
const RestartLimit = 10 * time.Minute

// RestartOthers implements host.System.
func (l Local) RestartOthers(ctx context.Context) (host.Result, error) {
	_, unlock, err := l.lockPatch(ctx)
	if err != nil {
		return host.Result{}, err
	}
	defer unlock()
	n, err := l.needs(ctx, nil)
	if err != nil {
		return host.Result{}, err
	}
	if err := unit.Reload(ctx); err != nil {
		return host.Result{}, err
	}
	var failures []string
	for _, name := range n.Others.Restart {
		if err := restartOther(ctx, name); err != nil {
			failures = append(failures, err.Error())
		}
	}
	return host.Result{Failure: strings.Join(failures, "; ")}, ctx.Err()
}

func restartOther(ctx context.Context, name string) error {
	if name == initName {
		const line = "systemctl daemon-reexec && systemctl show --property Version" // the second call waits until it is back
		return shell.Run(ctx, shell.Command{Name: "`systemctl daemon-reexec`", Line: line, Timeout: RestartLimit}).Err()
	}
	return unit.Unit{Name: name, Timeout: RestartLimit}.Restart(ctx)
}
