package instance

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/child"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
)

// This file gives commands the groups, umask, limits, credentials and runtime directories of the service's unit.

func unitNamed(name string) unit.Unit { return unit.Unit{Name: name, Timeout: records.SystemdLimit} }

// imitateUnit adds the settings of the manifest's unit to a stream. rehearse is as in releaseStream.
func (r Runner) imitateUnit(ctx context.Context, s *Stream, rehearse bool) error {
	u := unitNamed(s.manifest.Unit)
	e, err := u.Execution(ctx)
	if err != nil {
		return err
	}
	if s.hidden, err = unitSecrets(ctx, u, e); err != nil {
		return err
	}
	s.setting.Umask = e.Umask
	s.setting.Rlimits = e.Rlimits
	if s.user, err = r.withGroups(e); err != nil {
		return fmt.Errorf("%s: %w", u.Name, err)
	}
	if s.manifest.UnitEnvironment {
		if err := s.addCredentials(ctx, e); err != nil {
			return fmt.Errorf("%s: %w", u.Name, err)
		}
	}
	if rehearse || r.service.DataHold().Has(u.Name) {
		return s.addRuntimeDirs(e, rehearse)
	}
	return nil
}

// withGroups returns the commands' user with the groups of the unit.
func (r Runner) withGroups(e unit.Execution) (shell.User, error) {
	if e.DynamicUser && !shell.IsStaticGroup(e.Group) {
		e.Group = "" // it exists only while the unit runs
	}
	return r.user.WithGroups(e.Group, e.Groups)
}

// owner returns the owner of the files that systemd would make for the unit. If the commands run as root, that is the
// unit's user, to whom they may change.
func (s *Stream) owner(e unit.Execution) child.Owner {
	if s.user.Owner().UID != 0 {
		return s.user.Owner()
	}
	if own, err := shell.LookupUser(e.User); err == nil {
		return own.Owner()
	}
	return s.user.Owner()
}

// addCredentials puts the unit's credentials where %d leads. Where they cannot be read or mounted, the commands have
// those of the running unit, and OutageFindings refuses an outage.
func (s *Stream) addCredentials(ctx context.Context, e unit.Execution) error {
	if len(e.Credentials.Sources) == 0 {
		return nil
	}
	s.env = slices.Insert(s.env, 0, "CREDENTIALS_DIRECTORY="+e.Credentials.Dir)
	if child.CheckView() != nil {
		return nil
	}
	values, err := e.Credentials.Read(ctx)
	if err != nil && disk.Exists(e.Credentials.Dir) {
		return nil
	}
	if err != nil {
		return err
	}
	// The cover hides the parent, because systemd deletes the unit's own directory at a stop.
	c := child.Cover{Dir: unit.CredentialsParent, Mode: 0o755, Secrets: map[string][]byte{}, Reader: s.owner(e)}
	for id, value := range values {
		c.Secrets[filepath.Base(e.Credentials.Dir)+"/"+id] = value
		s.hidden = append(s.hidden, shell.SecretsOfFile(value)...)
	}
	s.setting.View = append(s.setting.View, c)
	return tree.MakeDirs(c.Dir)
}

// addRuntimeDirs gives the commands an empty directory in place of each one that the stop has removed, or would
// remove. The host keeps only the empty mount point, which the unit's next start takes over.
func (s *Stream) addRuntimeDirs(e unit.Execution, rehearse bool) error {
	if len(e.RuntimeDirs) == 0 || child.CheckView() != nil {
		return nil
	}
	// A nested directory comes first, since its parent's cover hides its mount point.
	for _, dir := range slices.Backward(slices.Sorted(slices.Values(e.RuntimeDirs))) {
		if hasEntries(dir) && !rehearse {
			continue // the unit still runs, or shares the directory
		}
		if err := tree.MakeDirs(dir); err != nil {
			return err
		}
		s.setting.View = append(s.setting.View, child.Cover{Dir: dir, Owner: s.owner(e), Mode: e.RuntimeMode})
	}
	return nil
}
