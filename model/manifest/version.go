package manifest

import (
	"fmt"

	"github.com/theseusd/theseus/model"
)

// MayFollow returns an error if the next version may not replace the running one. from is the manifest's
// "from" field. The same version is always allowed, because its files may differ.
func MayFollow(next, from, running string) error {
	now, ok := parseVersion(running)
	if !ok {
		return fmt.Errorf("the service's version %q cannot be read: correct the running-version command, and adopt the service again", running)
	}
	switch {
	case SameVersion(next, running):
		return nil
	case Lower(next, running):
		return fmt.Errorf("%s is lower than %s, which runs there: stage %[2]s or a later version", next, running)
	case from == "" && !sameLine(next, running):
		return fmt.Errorf("%s is not in the release line of %s, which runs there: if the service supports this step, allow it with the manifest's from field", next, running)
	case from == "":
		return nil
	}
	allowed, err := inRange(from, now)
	if err != nil {
		return fmt.Errorf("the manifest's from field: %w", err)
	}
	if !allowed {
		return fmt.Errorf("%s may only follow versions %s, but %s runs there: upgrade to such a version first", next, from, running)
	}
	return nil
}

// RollbackOf returns the rollback rule for an upgrade from the running version to a build.
func RollbackOf(b model.ServiceBuild, running string) model.RollbackRule {
	switch {
	case b.Rollback != "":
		return b.Rollback
	case sameLine(b.Version, running):
		return model.RollbackAlways
	}
	return model.RollbackUntilLast
}

// PointText describes the point of no return that a rule sets, or returns "" if it sets none.
func PointText(service, version string, rule model.RollbackRule) string {
	when := map[model.RollbackRule]string{
		model.RollbackUntilLast:   "its last host starts it",
		model.RollbackUntilLeader: "it leads",
		model.RollbackNever:       "its first host starts it",
	}[rule]
	if when == "" {
		return ""
	}
	return fmt.Sprintf("%s %s cannot be rolled back once %s", service, version, when)
}

// CheckRelease returns an error if the name or version is not valid in a manifest.
func CheckRelease(name, version string) error {
	var s Service
	if err := s.setText("name", name); err != nil {
		return fmt.Errorf("name: %w", err)
	}
	if err := checkVersion(version); err != nil {
		return fmt.Errorf("version: %w", err)
	}
	return nil
}
