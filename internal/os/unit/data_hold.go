package unit

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/sys/unix"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// DataHold keeps the units of one service from starting while its data may not fit their version. Release does not end
// it, so it outlasts a patch, a maintenance and the removal of Theseus.
type DataHold struct{ Service string }

// dataOwner ends the name of a DataHold's owner. No service has a plus sign in its name.
const dataOwner = "+data"

const dataHoldText = `# Theseus keeps this unit stopped for a migration of the service %s.
# The data may not fit the installed version, so a start could damage it, or lose writes.
# Run "theseus status" for the next step. If Theseus was removed, install it again.
[Unit]
ConditionPathExists=!%s
`

// systemd unloads an idle unit, and forgets its invocation ID, unless an active unit refers to it. anchor is always
// active, so an order after it delays nothing. Its drop-in has the name of a hold, and is removed with the holds.
const (
	anchor     = "system.slice"
	anchorText = `# Theseus keeps the units of the service %s loaded, to see whether one is started during its migration.
[Unit]
`
)

func (h DataHold) owner() string { return h.Service + dataOwner }

// File returns the drop-in that holds a unit.
func (h DataHold) File(unit string) string { return holdFile(unit, h.owner()) }

// Has reports whether a unit is held. The name "*" stands for any unit.
func (h DataHold) Has(unit string) bool { return len(findHolds(unit, h.owner())) > 0 }

// HeldForData reports whether any service's DataHold has a unit.
func HeldForData(unit string) bool { return len(findHolds(unit, "*"+dataOwner)) > 0 }

// Units returns the units that have a hold.
func (h DataHold) Units() (names []string) {
	for _, file := range findHolds("*", h.owner()) {
		if name := strings.TrimSuffix(filepath.Base(filepath.Dir(file)), ".d"); name != anchor {
			names = append(names, name)
		}
	}
	return names
}

// Place holds the members of a service, and checks that systemd would refuse their starts. It stops nothing, and
// leaves an intact hold untouched. Each member needs a hold of its own, because systemd counts a held unit as a met
// requirement.
func (h DataHold) Place(ctx context.Context, u Unit, m Members) error {
	own := []string{u.Name, m.Own} // the manifest may name an alias
	references := fmt.Sprintf(anchorText, h.Service)
	changed := false
	for _, name := range m.With(own).Held {
		text := fmt.Sprintf(dataHoldText, h.Service, h.File(name))
		if slices.Contains(own, name) {
			text += onceSettings(u.Name)
		}
		wrote, err := writeDropIn(h.File(name), text)
		if err != nil {
			return fmt.Errorf("keep %s from starting: %w", name, err)
		}
		changed = changed || wrote
		if !isTemplate(name) {
			references += "Before=" + name + "\n"
		}
	}
	wrote, err := writeDropIn(h.File(anchor), references)
	if err != nil {
		return fmt.Errorf("keep the units of %s loaded: %w", h.Service, err)
	}
	if err := EndTry(u.Name); err != nil {
		return err
	}
	if !changed && !wrote && h.checkObeyed(ctx, u, m) == nil {
		return nil
	}
	if err := Reload(ctx); err != nil {
		return err
	}
	return h.checkObeyed(ctx, u, m)
}

// checkObeyed returns an error unless systemd has loaded the condition of each hold.
func (h DataHold) checkObeyed(ctx context.Context, u Unit, m Members) error {
	ctx, b, end := u.session(ctx)
	defer end()
	var questions []question
	for _, name := range m.Held {
		for _, key := range []string{"LoadState", "Conditions", "DropInPaths"} {
			questions = append(questions, question{unit: instantiate(name, sampleInstance), of: ofUnit, key: key})
		}
	}
	answers, err := b.ask(ctx, questions)
	if err != nil {
		return err
	}
	for _, name := range m.Held {
		p := answers[instantiate(name, sampleInstance)]
		if h.obeyed(p) {
			continue
		}
		if found := h.overrides(name, p); len(found) > 0 {
			return fmt.Errorf("keep %s from starting: %s", name, found[0])
		}
		return fmt.Errorf("keep %s from starting: systemd has not loaded %s", name, h.File(name))
	}
	return nil
}

// obeyed reports whether systemd would refuse to start a unit. It reads no drop-in of a masked or missing unit.
func (h DataHold) obeyed(p properties) bool {
	return p.text("LoadState") != "loaded" || slices.ContainsFunc(p.rows("Conditions"), func(c []any) bool {
		kind, trigger, negated, file := field[string](c, 0), field[bool](c, 1), field[bool](c, 2), field[string](c, 3)
		isOurs := filepath.Base(file) == filepath.Base(h.File("")) && identity(file) != ""
		return kind == "ConditionPathExists" && negated && !trigger && isOurs
	})
}

// obstacles returns the reasons why a hold of a unit would not work.
func (h DataHold) obstacles(p properties) []Hazard {
	name := p.name()
	if template, instance := splitInstance(name); instance == sampleInstance {
		name = template
	}
	found := h.overrides(name, p)
	dir := filepath.Dir(h.File(name))
	for identity(dir) == "" {
		dir = filepath.Dir(dir)
	}
	if err := unix.Access(dir, unix.W_OK); err != nil {
		found = append(found, Hazard{What: fmt.Sprintf("no hold can be written to %s (%v)", dir, err),
			Remedy: "make that directory writable for root, and use the root helper"})
	}
	return found
}

// emptyCondition matches a line that removes all conditions before it, of whatever kind.
var emptyCondition = lazyregexp.New(`(?m)^[ \t]*Condition[A-Za-z0-9]+[ \t]*=[ \t\r]*$`)

// overrides returns the drop-ins that cancel a unit's hold. systemd applies drop-ins in the order of their names, and
// of two with one name it reads only one.
func (h DataHold) overrides(name string, p properties) (found []Hazard) {
	own := filepath.Base(h.File(name))
	for _, file := range get[[]string](p, "DropInPaths") {
		text, _ := os.ReadFile(file) // systemd skips an unreadable drop-in too
		switch base := filepath.Base(file); {
		case base > own && emptyCondition.MatchString(string(text)):
			found = append(found, Hazard{What: file + " resets the conditions of " + name + ", so no hold would stop it",
				Remedy: "give that file a name that sorts before " + own + ", and run `systemctl daemon-reload`"})
		case base == own && !isHold(file):
			found = append(found, Hazard{What: file + " hides the hold of " + name,
				Remedy: "remove that file, and run `systemctl daemon-reload`"})
		}
	}
	return found
}

// End lifts all holds of the service, and gives its unit back its own Restart=. It reloads nothing if there was no
// hold, as after a Place that has failed for lack of rights.
func (h DataHold) End(ctx context.Context, u Unit, m Members) error {
	held := h.Has("*")
	if err := h.liftOwn(u, m); err != nil {
		return err
	}
	if _, err := removeHolds("*", h.owner()); err != nil {
		return err
	}
	if err := EndTry(u.Name); err != nil {
		return err
	}
	if !held { // an earlier call may have ended before its reload
		ctx, b, end := u.session(ctx)
		defer end()
		p, err := b.single(ctx, u.Name, ofUnit, "DropInPaths")
		ours := func(file string) bool { return file == tryFile(u.Name) || file == h.File(u.Name) }
		if err != nil || !slices.ContainsFunc(get[[]string](p, "DropInPaths"), ours) {
			return err
		}
	}
	return Reload(ctx)
}

// liftOwn lets the service's unit start, with the units that it needs. They may also be members of another service of
// the package, whose holds on them end too. A hold's condition names its own file, so this needs no reload.
func (h DataHold) liftOwn(u Unit, m Members) error {
	for _, name := range slices.Concat(m.Needed, []string{m.Own, u.Name}) {
		if _, err := removeHolds(name, "*"+dataOwner); err != nil {
			return err
		}
	}
	return nil
}
