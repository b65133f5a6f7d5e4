package records

import (
	"cmp"
	"context"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/os/unit"
)

// CheckPrivileged returns an error unless the root helper may manage a service on behalf of another user. The
// service must be registered, or adopted with pinned keys, and only root may be able to change its records
// and its env file.
func (l Local) CheckPrivileged(name string) error {
	s := l.Service(name)
	if s.IsRegistered() {
		_, err := s.View() // view checks that only root can change the manifest
		return cmp.Or(err, disk.CheckProtected(s.Root, s.EnvFile()), disk.CheckProtected(s.Root, s.File(StateFile)))
	}
	a, err := s.ReadAdoption()
	if err != nil {
		return err
	}
	if len(a.Keys) == 0 {
		return host.Refused("%s", s.NoKeys())
	}
	for _, file := range []string{s.File(AdoptionFile), s.EnvFile(), s.Backups()} {
		if err := disk.CheckProtected(s.Root, file); err != nil {
			return err
		}
	}
	return nil
}

func StartHelper(ctx context.Context) (notes []string) {
	if err := (unit.Unit{Name: host.HelperUnit, Timeout: time.Minute}).Enable(ctx); err != nil {
		return []string{"unless theseusd runs as root, it needs the root helper, which `theseus setup` installs: " + err.Error()}
	}
	return nil
}

func (s Service) NoKeys() string {
	return "no keys were pinned for " + s.Name + ", and the root helper trusts no others: " + s.PinAgain()
}

func (s Service) PinAgain() string {
	return "run `theseus service adopt PACKAGE --trusted-key K.pub" + s.RootFlag() + "` on this host"
}
