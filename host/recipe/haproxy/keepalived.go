package haproxy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/os/unit"
)

// keepalived is this host's keepalived. It has no addresses if the host does not use it.
type keepalived struct {
	unit, file string
	active     bool
	addresses  []string // the virtual ones
	peers      []string // known only with unicast
}

func (k keepalived) manages() bool { return len(k.addresses) > 0 }

// drainMark is a file that exists while the drain keeps keepalived stopped, and names its configuration file. It lies
// with the service's state, which outlasts a boot and ends with `service release`. Earlier releases wrote it to /run.
func drainMark(in *driver.Instance) string {
	root, service := in.Getenv("THESEUS_ROOT"), in.Getenv("THESEUS_SERVICE")
	earlier := root + "/run/theseus-" + service + ".drained"
	if _, err := os.Stat(earlier); err == nil {
		return earlier
	}
	return lastingMark(in)
}

func lastingMark(in *driver.Instance) string {
	return in.Getenv("THESEUS_ROOT") + "/usr/lib/theseus-services/" + in.Getenv("THESEUS_SERVICE") + "/keepalived-drained"
}

func holdOwner(in *driver.Instance) string { return in.Getenv("THESEUS_SERVICE") + ".drain" }

// hold marks the host as drained, and keeps a boot and keepalived's maintainer script from starting it.
func (k keepalived) hold(ctx context.Context, in *driver.Instance) error {
	if err := os.MkdirAll(filepath.Dir(lastingMark(in)), 0o755); err != nil {
		return err
	}
	if err := durable.WriteBytes(lastingMark(in), 0o644, []byte(k.file)); err != nil {
		return err
	}
	return unit.Hold(ctx, holdOwner(in), strings.TrimSuffix(k.unit, ".service")+".service")
}

func drained(in *driver.Instance) bool {
	_, err := os.Stat(drainMark(in))
	return err == nil
}

func systemctl(ctx context.Context, args ...string) (string, error) {
	out, err := exec.CommandContext(ctx, "systemctl", args...).CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("systemctl %s: %w: %s", strings.Join(args, " "), err, out)
	}
	return string(out), nil
}

func findKeepalived(ctx context.Context, in *driver.Instance) (k keepalived, err error) {
	k.unit = in.Setting("KEEPALIVED_UNIT", driver.Default("keepalived.service"))
	if k.unit == "none" {
		return k, nil
	}
	ctx, cancel := in.Request(ctx)
	defer cancel()
	out, err := systemctl(ctx, "show", "--property=MainPID,UnitFileState", "--", k.unit)
	if err != nil {
		return k, err
	}
	shown := recipe.Process{Env: strings.Fields(out)}
	pid, _ := strconv.Atoi(shown.Getenv("MainPID"))
	marked, notDrained := os.ReadFile(drainMark(in))
	if k.active = pid != 0; !k.active && shown.Getenv("UnitFileState") != "enabled" && notDrained != nil {
		return k, nil
	}
	found := driver.Found{Value: cmp.Or(recipe.ProcessOf(pid).Flag("-f", "--use-file"), string(marked)), Origin: "the command line of " + k.unit}
	k.file = in.Setting("KEEPALIVED_CONF", found, driver.Default("/etc/keepalived/keepalived.conf"))
	name, _ := os.Hostname()
	name, _, _ = strings.Cut(name, ".")
	c := vrrpConfig{host: name, parameters: map[string]string{}}
	if err = c.read(k.file, 0); errors.Is(err, fs.ErrNotExist) && !k.active { // Debian enables the unit of an unconfigured keepalived
		return k, nil
	} else if err != nil {
		return k, in.Using(err, "KEEPALIVED_CONF")
	}
	if k.addresses, err = c.addresses.choose(in, "VIRTUAL_ADDRESSES", k.file); err != nil {
		return k, err
	}
	if k.active && !k.manages() {
		return k, fmt.Errorf("%s runs, but %s has no virtual address: set VIRTUAL_ADDRESSES, or KEEPALIVED_UNIT=none, in %s", k.unit, k.file, in.EnvFile())
	}
	k.peers, err = c.peers.choose(in, "PEERS", k.file)
	return k, err
}

// clusterID returns the virtual address. A host with several may share each of them with other hosts.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	k, err := findKeepalived(ctx, in)
	if err != nil {
		return "", err
	}
	if len(k.addresses) != 1 {
		return "", fmt.Errorf("the host has %d virtual addresses, and only a single one identifies its peers", len(k.addresses))
	}
	return k.addresses[0], nil
}
