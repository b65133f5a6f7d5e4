package pack

import (
	"errors"
	"fmt"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file keeps backup, run and undo from succeeding after a failure of one of their parts.

// CheckCommand implements manifest.CommandCheck.
func CheckCommand(field, command string) error {
	if err := shell.CheckSyntax(command); err != nil {
		return err
	}
	switch field {
	case "backup", "undo":
		return shell.HiddenFailure(command)
	case "check":
		if filter := shell.LastFilter(command); filter != "" {
			return fmt.Errorf("its pipe ends with %s, so it succeeds whatever the command before finds: leave that pipe out", filter)
		}
	case "run": // its check follows, so the other constructs only get a warning
		if err := shell.HiddenFailure(command); errors.Is(err, shell.ErrPipe) {
			return err
		}
	}
	return nil
}

// hiddenFailures describes the run commands of a service that go on after a failure. It refuses one that no check follows.
func hiddenFailures(s manifest.Service) (warnings []string, err error) {
	for _, m := range s.Migrations {
		hidden := shell.HiddenFailure(m.Run)
		if hidden != nil && m.Check == "" {
			return nil, model.Problemf(model.Refused, "%s has no check that would notice a failure of its run command: %v", m.Name, hidden)
		}
		if hidden != nil {
			warnings = append(warnings, fmt.Sprintf("the run command of %s: %v", m.Name, hidden))
		}
	}
	return warnings, nil
}

// makeStrict lets the commands that change or copy data end at their first failure. The packed text itself says so,
// and the commands of an earlier package therefore run as they did.
func makeStrict(m *manifest.Manifest) {
	for _, s := range m.Services {
		if backup, has := s.Commands[manifest.Backup]; has {
			s.Commands[manifest.Backup] = shell.Strict(backup)
		}
	}
	for i := range m.Migrations {
		migration := &m.Migrations[i]
		migration.Run = shell.Strict(migration.Run)
		migration.Undo = shell.Strict(migration.Undo)
	}
}
