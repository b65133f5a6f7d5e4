package unit

import (
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file lists the units that a host could start. systemd knows a dependency only while the unit that declares it
// is loaded, and it unloads idle units. A question about a unit loads it, so systemd does all the parsing.

// catalogued matches the names of the units that can depend on a service, run its code, or trigger such a unit.
var catalogued = lazyregexp.New(`^[\w:.\\-]+(@[\w:.\\@-]*)?\.(service|socket|timer|path|target|mount)$`)

// sampleInstance stands for any instance of a template, which cannot be loaded itself.
const sampleInstance = "theseus-sample"

func isTemplate(name string) bool { return strings.HasSuffix(name, "@."+typeOf(name)) }

func typeOf(name string) string { return name[strings.LastIndex(name, ".")+1:] }

// instantiate returns an instance of a template, and any other name as it is.
func instantiate(name, instance string) string {
	if !isTemplate(name) {
		return name
	}
	return strings.Replace(name, "@", "@"+instance, 1)
}

// splitInstance returns the template and the instance of a name, or two empty strings for a plain unit.
func splitInstance(name string) (template, instance string) {
	prefix, rest, found := strings.Cut(name, "@")
	if !found {
		return "", ""
	}
	suffix := "." + typeOf(name)
	return prefix + "@" + suffix, strings.TrimSuffix(rest, suffix)
}

// catalog returns the properties of all units, loaded or not. Each template is loaded with sampleInstance, and with
// the instance of own, which a dependency such as Requires=app@%i.service needs.
func (b *bus) catalog(ctx context.Context, own string) ([]properties, error) {
	names, err := b.unitNames(ctx)
	if err != nil {
		return nil, err
	}
	_, instance := splitInstance(own)
	loadable := map[string]bool{}
	for _, name := range names {
		if !catalogued.MatchString(name) {
			continue
		}
		loadable[instantiate(name, sampleInstance)] = true
		if instance != "" {
			loadable[instantiate(name, instance)] = true
		}
	}
	return b.propertiesOfAll(ctx, slices.Sorted(maps.Keys(loadable)))
}

// unitNames returns the names of the loaded units, and of the entries of systemd's search path.
func (b *bus) unitNames(ctx context.Context) (names []string, err error) {
	loaded, err := b.loaded(ctx, []string{"*"})
	if err != nil {
		return nil, err
	}
	for _, u := range loaded {
		names = append(names, u.Name)
	}
	dirs, err := b.managerList(ctx, "UnitPath")
	if err != nil {
		return nil, err
	}
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil && !os.IsNotExist(err) {
			return nil, fmt.Errorf("list the unit files: %w", err)
		}
		for _, e := range entries { // an instance has no file, but may have directories
			names = append(names, strings.TrimSuffix(strings.TrimSuffix(e.Name(), ".d"), ".requires"))
		}
	}
	return names, nil
}

// loaded returns the units in systemd's memory that match a pattern. A template stands for its instances.
func (b *bus) loaded(ctx context.Context, names []string) (units []systemd.UnitStatus, err error) {
	if len(names) == 0 { // systemd would list every unit
		return nil, nil
	}
	var patterns []string
	for _, name := range names {
		patterns = append(patterns, instantiate(name, "*"))
	}
	err = b.call(ctx, func(c *systemd.Conn) (err error) {
		units, err = c.ListUnitsByPatternsContext(ctx, []string{}, patterns)
		return err
	})
	if err != nil {
		return nil, fmt.Errorf("list the units: %w", err)
	}
	return units, nil
}

// managerList returns a property of systemd itself that is a list of strings.
func (b *bus) managerList(ctx context.Context, key string) ([]string, error) {
	var value dbus.Variant
	err := b.call(ctx, func(*systemd.Conn) error {
		manager := b.raw.Object("org.freedesktop.systemd1", "/org/freedesktop/systemd1")
		const get = "org.freedesktop.DBus.Properties.Get"
		return manager.CallWithContext(ctx, get, 0, "org.freedesktop.systemd1.Manager", key).Store(&value)
	})
	if err != nil {
		return nil, fmt.Errorf("query systemd for its %s: %w", key, err)
	}
	list, _ := value.Value().([]string)
	return list, nil
}
