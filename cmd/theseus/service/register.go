package service

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/adopt"
	"github.com/theseusd/theseus/host/instance"
	hostpatch "github.com/theseusd/theseus/host/patch"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

func registerCommand(a *cli.App) *cobra.Command {
	var root string
	var yes bool
	c := cli.Leaf("register [NAME | FILE ...]", "Tell Theseus how to ask a service that runs on this host", 0, math.MaxInt, func(c *cobra.Command, args []string) error {
		if err := CheckRoot(root); err != nil {
			return err
		}
		defer func() { a.TellAll(hostpatch.UnprotectedNotes(c.Context(), root)) }() // after a failure too
		all, err := planRegistrations(c.Context(), a, root, args)
		if err != nil || len(all) == 0 {
			return err
		}
		if !yes {
			if err := confirmRegistration(c, a, all); err != nil {
				return err
			}
		}
		return register(c.Context(), a, all)
	})
	c.Long = c.Short + `.

Patches, reboots and maintenance then respect its health, its quorum and its leader. Its files stay
with the package manager, and nothing is restarted. Run it as root on each host. It needs no login.

NAME is a recipe (` + strings.Join(Registrable(), ", ") + `), and FILE is a manifest. Without either, it
registers every running service that has a recipe. It runs the probes first, and writes
/etc/theseus/services/NAME.yaml only if all services are healthy.`
	c.Flags().StringVar(&root, "root", "", RootUsage)
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return cli.Offline(c)
}

// detectCommand tells the root helper which running units `register` would find.
func detectCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("detect", "Print the recipe of each running unit that has one, as JSON", 0, 0, func(c *cobra.Command, _ []string) error {
		units, err := instance.RunningUnits(c.Context())
		if err != nil {
			return err
		}
		found := map[string]string{}
		for _, recipe := range Registrable() {
			services, err := RunningServices(recipe, units)
			if err != nil {
				return err
			}
			for _, m := range services {
				found[m.Unit] = recipe
			}
		}
		return json.NewEncoder(a.Stdout).Encode(found)
	})
	c.Hidden = true
	return cli.Offline(c)
}

// Registrable returns the recipes that work without being edited.
func Registrable() []string {
	return slices.DeleteFunc(recipe.Names(), func(name string) bool { return name == "generic" })
}

func planRegistrations(ctx context.Context, a *cli.App, root string, args []string) (all []adopt.Registration, err error) {
	config, _ := ReadMemberConfig(root) // the host name will do
	hostname, _ := os.Hostname()
	named, known := len(args) > 0, 0
	if !named {
		args = Registrable()
	}
	for _, arg := range args {
		services, err := readRegistration(ctx, arg, named)
		if err != nil {
			return nil, err
		}
		for _, m := range services {
			if known++; !named && records.IsRegistered(root, m.Name) { // its manifest may have been edited
				a.Tell(nil, "%s is registered already", m.Name)
				continue
			}
			r, err := adopt.PlanRegistration(ctx, root, cmp.Or(config.Name, hostname), m)
			if !named && errors.Is(err, adopt.ErrAdopted) {
				a.Tell(nil, "%v", err)
				continue
			} else if err != nil {
				return nil, err
			}
			all = append(all, r)
		}
	}
	if known == 0 {
		return nil, model.Problemf(model.NotFound, "no service with a recipe (%s) runs on this host: start it, or write a manifest with `theseus service init generic` and register that file", strings.Join(Registrable(), ", "))
	}
	return all, nil
}

// readRegistration returns the services of a manifest file, or those of a recipe whose units run. With
// named set, a recipe must have one.
func readRegistration(ctx context.Context, arg string, named bool) (running []manifest.Service, err error) {
	if !slices.Contains(Registrable(), arg) {
		text, err := textfile.ReadFile(arg, textfile.Limit)
		if errors.Is(err, fs.ErrNotExist) {
			if found := runningServiceNamed(ctx, arg); found != nil {
				return found, nil
			}
			return nil, model.Problemf(model.NotFound, "%q is neither a file nor a recipe (%s)", arg, strings.Join(Registrable(), ", "))
		} else if err != nil {
			return nil, model.Problemf(model.Refused, "read the manifest: %v", err)
		}
		all, err := manifest.ParseForRegistration(text, strings.TrimSuffix(filepath.Base(arg), filepath.Ext(arg)), shell.CheckSyntax)
		if err != nil {
			return nil, model.Problemf(model.Refused, "%s, %v", arg, err)
		}
		return all, nil
	}
	units, err := instance.RunningUnits(ctx)
	if err == nil {
		running, err = servicesToRegister(arg, units)
	}
	if err == nil && named && len(running) == 0 {
		err = model.Problemf(model.Refused, "no unit of this host is seen to run %s: start it; or if a script starts it, name its unit in the file of `theseus service init %[1]s`, and register that file", arg)
	}
	return running, err
}

func confirmRegistration(c *cobra.Command, a *cli.App, all []adopt.Registration) error {
	for _, r := range all {
		m := r.Manifest
		user, _ := shell.LookupUser(r.RunAs) // the plan has checked it
		lines := []string{"service " + m.Name, labelled("unit", cmp.Or(m.Unit, "none")), labelled("commands run as", user.Name)}
		if len(m.Needs) > 0 {
			lines = append(lines, labelled("needs", strings.Join(m.Needs, ", ")))
		}
		if r.Replaces() {
			lines = append(lines, labelled("replaces", r.File()))
		}
		for _, name := range slices.Sorted(maps.Keys(m.Commands)) {
			lines = append(lines, commandLines(string(name), m.Commands[name])...)
		}
		a.TellAll(lines)
	}
	yes, err := a.AskYes(c.Context(), "Run the probes and register? Nothing is restarted.")
	if !yes && c.Context().Err() == nil {
		return cli.Usage(c, errors.New("nothing was registered: answer yes, or add --yes"))
	}
	return err
}

// register writes no manifest until every service has passed its probes.
func register(ctx context.Context, a *cli.App, all []adopt.Registration) error {
	var failures []string
	for _, r := range all {
		p, warnings, err := r.Try(ctx)
		if err != nil {
			failures = append(failures, err.Error())
			continue
		}
		answers := r.Manifest.Name + ": healthy"
		if p.Version != "" {
			answers += ", version " + p.Version
		}
		if p.Leader {
			answers += ", the leader"
		}
		a.Tell(nil, "%s", answers)
		for _, warning := range warnings {
			a.Tell(nil, "warning: %s", warning)
		}
	}
	if len(failures) > 0 {
		return cmp.Or(ctx.Err(), error(model.Problemf(model.Refused, "nothing was registered, because %s. Correct that, or name only the other services", strings.Join(failures, ". Also, "))))
	}
	for _, r := range all {
		notes, err := r.Register(ctx)
		if err != nil {
			return err
		}
		a.Tell(nil, "registered %s in %s", r.Manifest.Name, r.File())
		a.TellAll(notes)
		for _, note := range r.ClientNotes(ctx) {
			a.Tell(nil, "note: %s: %s", r.Manifest.Name, note)
		}
	}
	for _, r := range all {
		if warning := r.UnknownNeeds(); warning != "" {
			a.Tell(nil, "warning: %s", warning)
		}
	}
	return nil
}
