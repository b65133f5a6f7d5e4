package pack

import (
	"errors"
	"fmt"

	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/service/manifest"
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
	case "run": // its check follows, so the other constructs only get a warning
		if err := shell.HiddenFailure(command); errors.Is(err, shell.ErrPipe) {
			return err
		}
	}
	return nil
}

// hiddenFailureWarnings describes the run commands of a service that go on after a failure.
func hiddenFailureWarnings(s manifest.Service) (all []string) {
	for _, m := range s.Migrations {
		if err := shell.HiddenFailure(m.Run); err != nil {
			all = append(all, fmt.Sprintf("the run command of %s: %v", m.Name, err))
		}
	}
	return all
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
