package patch

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/condition"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
)

// unprotected returns the ports of each unit that listens, and that no turn would ask before it stops.
func (l Local) unprotected(services []running) (map[string][]string, error) {
	if l.Root != "" {
		return nil, nil
	}
	owners, err := condition.Listeners()
	known := l.knows(services)
	ports := map[string][]string{}
	for _, port := range slices.Sorted(maps.Keys(owners)) {
		dhcpClient := port == "68/udp" || port == "546/udp"
		if name := owners[port]; !known(name) && name != "theseusd" && !strings.HasPrefix(name, "systemd-") && !dhcpClient {
			ports[name] = append(ports[name], port)
		}
	}
	return ports, err
}

// checkUnprotected adds a soft finding for each unprotected service that has a recipe, and one advice for the others that
// are not host-bound.
func (l Local) checkUnprotected(ctx context.Context, in *host.Inspection, services []running) error {
	ports, err := l.unprotected(services)
	if err != nil || len(ports) == 0 {
		return err
	}
	recipes, err := detectRecipes(ctx)
	if err != nil {
		in.Add(patch.FindingUnprotected, model.Soft, "it is unknown which of its listening services have a recipe: "+err.Error(), "")
	}
	var rest []string
	harmless := l.hostBound(ports)
	for _, name := range slices.Sorted(maps.Keys(ports)) {
		listener := name + " (" + natural.List(ports[name], 3) + ")"
		if recipes[name] != "" {
			in.Add(patch.FindingUnprotected, model.Soft, listener+" is not registered, so an update or a reboot would stop it unasked",
				"run `sudo theseus service register "+recipes[name]+"` on its host")
		} else if !slices.Contains(harmless, name) {
			rest = append(rest, listener)
		}
	}
	if len(rest) > 0 {
		in.Add(patch.FindingUnprotected, model.Advice, "an update or a reboot stops these services unasked: "+natural.List(rest, 30),
			"register a manifest for each that needs a drain or has a quorum")
	}
	return nil
}

// detectRecipes returns, by running unit, the recipe that fits it. Only the CLI has the code of the recipes.
func detectRecipes(ctx context.Context) (recipes map[string]string, err error) {
	cli, err := instance.FindCLI()
	if err != nil {
		return nil, err
	}
	o := shell.Run(ctx, shell.Command{Name: "`theseus service detect`", Line: `"$1" service detect`, Args: []string{cli}, Timeout: time.Minute})
	if err := o.Err(); err != nil {
		return nil, err
	}
	if json.Unmarshal([]byte(o.Stdout), &recipes) != nil {
		return nil, fmt.Errorf("%s gave no answer: install the program theseus of this release", cli)
	}
	return recipes, nil
}

// UnprotectedNotes returns a line for the operator about each unprotected service of the host below root.
func UnprotectedNotes(ctx context.Context, root string) (notes []string) {
	if root != "" || os.Geteuid() != 0 || !disk.Exists("/run/systemd/private") || ctx.Err() != nil {
		return nil
	}
	var in host.Inspection
	l := OpenLocal(host.Config{})
	services, err := l.listRunning(ctx)
	if err == nil {
		err = l.checkUnprotected(ctx, &in, services)
	}
	if err != nil {
		return []string{"warning: could not look for unprotected services: " + err.Error()}
	}
	for _, f := range in.Findings {
		notes = append(notes, "unprotected: "+f.String())
	}
	return notes
}
