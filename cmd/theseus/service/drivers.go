package service

import (
	"context"
	"os"
	"slices"
	"strings"

	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/host/recipe/etcd"
	"github.com/theseusd/theseus/host/recipe/galera"
	"github.com/theseusd/theseus/host/recipe/haproxy"
	"github.com/theseusd/theseus/host/recipe/nats"
	"github.com/theseusd/theseus/host/recipe/nginx"
	"github.com/theseusd/theseus/host/recipe/patroni"
	"github.com/theseusd/theseus/host/recipe/pgbouncer"
	"github.com/theseusd/theseus/host/recipe/podman"
	"github.com/theseusd/theseus/host/recipe/postgresql"
	"github.com/theseusd/theseus/host/recipe/rabbitmq"
	"github.com/theseusd/theseus/host/recipe/redis"
	"github.com/theseusd/theseus/host/recipe/zookeeper"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model/manifest"
)

// Drivers holds the code that the recipes call.
var Drivers = []driver.Driver{
	etcd.Driver,
	rabbitmq.Driver,
	zookeeper.Driver,
	galera.Driver,
	nats.Driver,
	redis.Driver, redis.SentinelDriver,
	haproxy.Driver,
	nginx.Driver,
	podman.Driver,
	postgresql.Driver,
	patroni.Driver,
	pgbouncer.Driver,
}

// RunningServices returns a manifest for each unit of this host that runs a service of a recipe. A unit other than
// the recipe's own gives its name to the service, so that a host can have several.
func RunningServices(name string, units []recipe.Launch) (running []manifest.Service, err error) {
	text, err := recipe.Text(name)
	if err != nil {
		return nil, err
	}
	shipped, err := manifest.ParseForRegistration(text, name, nil)
	if err != nil {
		return nil, err
	}
	for _, m := range shipped {
		if m.Fronts, err = withRunning(m.Fronts, units); err != nil {
			return nil, err
		}
		for _, l := range unitsOf(m, units) {
			found := m
			if l.Unit != m.Unit {
				found.Name, found.Unit = recipe.NameOfUnit(l.Unit), l.Unit
			}
			running = append(running, found)
		}
	}
	return running, nil
}

// servicesToRegister is RunningServices with the field needs. It reads the services' files, so the root helper must not call it.
func servicesToRegister(name string, units []recipe.Launch) ([]manifest.Service, error) {
	all, err := RunningServices(name, units)
	needs := driverOf(manifest.Service{Name: name}).Needs
	if err != nil || needs == nil {
		return all, err
	}
	for i, m := range all {
		own := slices.IndexFunc(units, func(l recipe.Launch) bool { return l.Unit == m.Unit })
		for _, needed := range needs(units[own]) {
			others, err := RunningServices(needed, units)
			if err != nil {
				return nil, err
			}
			for _, other := range others {
				all[i].Needs = append(all[i].Needs, other.Name)
			}
		}
	}
	return all, nil
}

// withRunning returns the names of some recipes, and those that their services have on this host.
func withRunning(recipeNames []string, units []recipe.Launch) ([]string, error) {
	names := slices.Clone(recipeNames)
	for _, recipe := range recipeNames {
		running, err := RunningServices(recipe, units)
		if err != nil {
			return nil, err
		}
		for _, m := range running {
			if m.Name != recipe {
				names = append(names, m.Name)
			}
		}
	}
	return names, nil
}

// runningServiceNamed returns the service that `service register` would give this name, or nil.
func runningServiceNamed(ctx context.Context, name string) []manifest.Service {
	units, _ := instance.RunningUnits(ctx) // without systemd there is none
	for _, recipe := range Registrable() {
		running, _ := servicesToRegister(recipe, units) // tests parse each recipe
		if i := slices.IndexFunc(running, func(m manifest.Service) bool { return m.Name == name }); i >= 0 {
			return running[i : i+1]
		}
	}
	return nil
}

func driverOf(m manifest.Service) (d driver.Driver) {
	if i := slices.IndexFunc(Drivers, func(d driver.Driver) bool { return d.Name == m.Name }); i >= 0 {
		d = Drivers[i]
	}
	return d
}

// unitsOf returns the units that run a service of a recipe.
func unitsOf(m manifest.Service, units []recipe.Launch) []recipe.Launch {
	d := driverOf(m)
	return lists.Without(units, func(l recipe.Launch) bool {
		return (l.Unit != m.Unit || d.Shares) && (d.Starts == nil || len(l.Next.Args) == 0 || !d.Starts(l)) || d.Managed != nil && d.Managed(l, units)
	})
}

// adaptRecipe rewrites a recipe for the units that run its services on this host, if each has exactly one.
func adaptRecipe(ctx context.Context, recipe string, text []byte) ([]byte, error) {
	if _, err := os.Stat("/run/systemd/system"); err != nil {
		return text, nil
	}
	shipped, err := manifest.ParseForRegistration(text, recipe, nil)
	if err != nil {
		return nil, err
	}
	units, _ := instance.RunningUnits(ctx) // a package may be built on any machine, by a user who cannot ask systemd
	adapted := string(text)
	for _, m := range shipped {
		if found := unitsOf(m, units); len(found) == 1 {
			adapted = strings.Replace(adapted, "unit: "+m.Unit, "unit: "+found[0].Unit, 1)
			fronts, err := withRunning(m.Fronts, units)
			if err != nil {
				return nil, err
			}
			adapted = strings.Replace(adapted, "fronts: ["+strings.Join(m.Fronts, ", "), "fronts: ["+strings.Join(fronts, ", "), 1)
			if adapt := driverOf(m).Adapt; adapt != nil {
				adapted = adapt(adapted, found[0])
			}
		}
	}
	return []byte(adapted), nil
}
