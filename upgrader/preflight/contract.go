package preflight

import (
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/model"
)

// Companions returns findings for companions (systems that run beside the cluster) whose versions violate the
// package's rules. params holds their versions.
func Companions(rules map[string]string, params map[string]any) (found []model.Finding) {
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		if what, has := companion(rules[name], params[name]); what != "" {
			found = append(found, model.Finding{Name: Companion, Severity: model.Soft, What: name + " " + what, Measured: has, Limit: rules[name],
				Remedy: fmt.Sprintf("install a compatible version of %s, and record it with `theseus profiles set %s param %s to 3.5.0` (replace 3.5.0 with that version)",
					name, model.CompanionsProfile, shellword.Quote(name))})
		}
	}
	return found
}

// companion returns the problem with one companion's version, or "", and the version.
func companion(rule string, value any) (what, has string) {
	fits, err := semver.NewConstraint(rule)
	if err != nil {
		return fmt.Sprintf("must be %q, which is not a valid version constraint: %v", rule, err), ""
	}
	if value == nil {
		return "runs beside the cluster, and its version is not recorded", "not set"
	}
	has = text(value)
	if _, isText := value.(string); !isText {
		return "has a version that is not a string: write it with all three parts, such as 3.10.0", has // an unquoted 3.10 would be read as 3.1
	}
	v, err := semver.NewVersion(has)
	if err != nil {
		return fmt.Sprintf("has a version that cannot be read: %v", err), has
	}
	if !fits.Check(v) {
		return "runs beside the cluster in an incompatible version", has
	}
	return "", ""
}

// Settings returns findings for the settings that differ from the package's rules.
func Settings(rules map[string]string, params map[string]any) (found []model.Finding) {
	for _, name := range slices.Sorted(maps.Keys(rules)) {
		want, has, what := rules[name], "not set", "the setting "+name+" is not set"
		if value := params[name]; value != nil {
			has, what = text(value), "the setting "+name+" has a different value"
		}
		if has != want {
			found = append(found, model.Finding{Name: Setting, Severity: model.Soft, What: what, Measured: has, Limit: want,
				Remedy: fmt.Sprintf("set it, and record it with `theseus profiles set %s param %s to %s`",
					model.SettingsProfile, shellword.Quote(name), shellword.Quote(want))})
		}
	}
	return found
}

// text formats a param as a user would type it.
func text(value any) string {
	if s, is := value.(string); is {
		return s
	}
	raw, err := json.Marshal(value)
	if err != nil {
		return fmt.Sprint(value)
	}
	return string(raw)
}

// BackupDue returns a finding if there is no backup (the parameter some is false), or if the last backup is
// older than the parameter most. If most is 0, any age is accepted.
func BackupDue(most time.Duration, last time.Time, some bool, now time.Time) []model.Finding {
	f := model.Finding{Name: Backup, Severity: model.Soft, What: "the last backup is too old", Limit: most.String(),
		Remedy: "make one with `theseus backup create`"}
	if most == 0 { // the package requires no backup, so this is only advice
		f.Severity, f.Limit = model.Advice, "one"
	}
	if !some {
		f.What, f.Measured = "there is no backup", "none"
		return []model.Finding{f}
	}
	age := now.Sub(last)
	if most == 0 || age <= most {
		return nil
	}
	f.Measured = age.Round(time.Minute).String() + " old"
	return []model.Finding{f}
}
