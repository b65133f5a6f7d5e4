package unit

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/text/shellword"
)

// Hazard is a reason why a restart would go wrong. docs/reference/service-units.md describes the kinds.
type Hazard struct {
	What   string `json:"what"`
	Remedy string `json:"remedy"`
	// Possible marks a hazard that matters only if something else fails too. An operator may accept it.
	Possible bool `json:"possible,omitempty"`
}

func (h Hazard) String() string { return h.What + ": " + h.Remedy }

// hazards returns the hazards of stopping and starting the unit p. own is the service's unit, and p is either
// that unit or one that stops with it.
func (g group) hazards(p, own properties) (found []Hazard) {
	name, isOwn := p.name(), p.name() == own.name()
	if !isOwn {
		name += ", which stops with " + own.name() + ","
	}
	add := func(holds bool, what, remedy string) {
		if holds {
			found = append(found, Hazard{What: name + " " + what, Remedy: remedy})
		}
	}
	acts := func(setting string) bool { return p.text(setting) != "" && p.text(setting) != "none" }
	edit := "remove that setting with `systemctl edit " + shellword.Quote(p.name()) + "`"
	trigger := slices.Contains(own.units("TriggeredBy"), p.name())
	pulledIn := slices.ContainsFunc(p.units("WantedBy", "RequiredBy", "BoundBy"), func(by string) bool { return g[by] != nil && !g[by].stopped() })

	add(p.name() == "theseusd.service" || p.name() == "theseus-service-helper.service", "performs the upgrade", "make it depend on the service with Wants= only")
	add(p.text("LoadState") != "loaded", "is "+p.text("LoadState")+", and could not be started again", "repair or unmask it, and run `systemctl daemon-reload`")
	add(p.flag("Transient"), "is transient, and would no longer exist once stopped", "wait until it exits, or give it a unit file")
	add(p.refusesStop() && (isOwn || trigger), "has RefuseManualStop=yes", edit)
	add(p.flag("RefuseManualStart") && (isOwn || !pulledIn), "has RefuseManualStart=yes, and could not be started again", edit)
	add(acts("SuccessAction"), "has SuccessAction="+p.text("SuccessAction")+", which stopping it would trigger", edit)
	add(isOwn && p.text("KillMode") == "none" && len(p.rows("ExecStop")) == 0, "has KillMode=none and no ExecStop=, so stopping it leaves its processes running", edit)

	certain := len(found)
	for _, setting := range []string{"FailureAction", "StartLimitAction"} {
		add(acts(setting), "has "+setting+"="+p.text(setting)+", which a bad version would trigger before it is reverted", edit+" for the upgrade")
	}
	add(len(p.units("OnSuccess")) > 0, "has OnSuccess="+strings.Join(p.units("OnSuccess"), " ")+", which would start when it stops", edit+" for the upgrade")
	add(isOwn && p.flag("NeedDaemonReload"), "was changed on disk, so the upgrade and the next boot may start it with different settings", "run `systemctl daemon-reload`")
	for i := certain; i < len(found); i++ {
		found[i].Possible = true
	}
	return found
}

// startHazards returns the reasons why a running service would not stay stopped, or would not start again
// with any version.
func (b *bus) startHazards(ctx context.Context, p properties) (found []Hazard, err error) {
	cannot := func(format string, args ...any) {
		found = append(found, noStart(p, fmt.Sprintf(format, args...)))
	}
	for _, dependency := range []string{"UpheldBy", "Requires", "BindsTo", "Requisite"} {
		for _, name := range p.units(dependency) {
			other, err := b.properties(ctx, name)
			switch {
			case err != nil:
				return nil, err
			case dependency == "UpheldBy" && other.active():
				found = append(found, Hazard{What: name + " has Upholds=" + p.name() + ", and would start the old version during the switch", Remedy: "use Wants= there, and Restart=always in the service"})
			case dependency == "UpheldBy" || other.active():
			case other.text("LoadState") != "loaded":
				cannot("it needs %s, which is %s", name, other.text("LoadState"))
			case dependency == "Requisite":
				cannot("it has Requisite=%s, which is not active", name)
			}
		}
	}
	if unmet := unmetConditions(ctx, p); unmet != "" {
		cannot("its conditions are not met (%s)", unmet)
	}
	return append(found, unusableFiles(p)...), nil
}

func noStart(p properties, cause string) Hazard {
	return Hazard{What: p.name() + " would not start again, because " + cause, Remedy: "repair that first"}
}

// unusableFiles returns a hazard for each file that a start needs, and cannot use.
func unusableFiles(p properties) (found []Hazard) {
	for _, file := range p.rows("EnvironmentFiles") {
		if matches, _ := filepath.Glob(field[string](file, 0)); len(matches) == 0 && !field[bool](file, 1) && os.Geteuid() == 0 {
			found = append(found, noStart(p, "its EnvironmentFile="+field[string](file, 0)+" is missing"))
		}
	}
	return append(found, missingPrograms(p)...)
}

// missingPrograms returns a hazard for each program that a start needs, and that is gone or cannot run.
func missingPrograms(p properties) (found []Hazard) {
	if p.text("RootDirectory") != "" || p.text("RootImage") != "" || len(p.rows("BindPaths"))+len(p.rows("BindReadOnlyPaths")) > 0 {
		return nil // the service sees other files
	}
	for _, command := range slices.Concat(p.rows("ExecStartPre"), p.rows("ExecStart"), p.rows("ExecStartPost")) {
		program, mayFail := field[string](command, 0), field[bool](command, 2)
		// Use Lstat, because an adopted link may dangle until the new version brings its file.
		switch info, err := os.Lstat(program); {
		case mayFail || !filepath.IsAbs(program):
		case errors.Is(err, fs.ErrNotExist):
			found = append(found, noStart(p, "its program "+program+" is missing"))
		case err == nil && info.Mode()&0o111 == 0:
			found = append(found, noStart(p, "its program "+program+" is not executable"))
		}
	}
	return found
}

// unmetConditions runs systemd-analyze on the unit's conditions and assertions, and returns those that fail.
func unmetConditions(ctx context.Context, p properties) string {
	var lines []string
	for _, c := range slices.Concat(p.rows("Conditions"), p.rows("Asserts")) {
		if isHold(field[string](c, 3)) {
			continue
		}
		line := field[string](c, 0) + "="
		if field[bool](c, 1) {
			line += "|"
		}
		if field[bool](c, 2) {
			line += "!"
		}
		// Skip a test for an absent file in /run, since the stop may remove that file.
		if !field[bool](c, 2) || field[bool](c, 1) || !strings.HasPrefix(field[string](c, 3), "/run/") {
			lines = append(lines, line+field[string](c, 3))
		}
	}
	if len(lines) == 0 || os.Geteuid() != 0 {
		return ""
	}
	out, err := exec.CommandContext(ctx, "systemd-analyze", append([]string{"condition"}, lines...)...).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "failed.") { // the conditions are met, or systemd is older than 243 and cannot check them
		return ""
	}
	failed := lists.Without(lines, func(line string) bool { return !strings.Contains(string(out), line+" failed") })
	if len(failed) == 0 {
		failed = lines
	}
	return strings.Join(failed, ", ")
}
