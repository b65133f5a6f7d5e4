package catalog

import (
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Service holds the fields of a package's service that planning needs.
type Service struct {
	Name     string             `yaml:"name" json:"name"`
	Version  string             `yaml:"version" json:"version"`
	From     string             `yaml:"from,omitempty" json:"from,omitempty"`         // as in the manifest
	Rollback model.RollbackRule `yaml:"rollback,omitempty" json:"rollback,omitempty"` // as in the manifest
	Backup   bool               `yaml:"backup,omitempty" json:"backup,omitempty"`     // the manifest has a backup command

	MaxUnavailable string `yaml:"max-unavailable,omitempty" json:"max-unavailable,omitempty"` // as in the manifest
}

// OfServices reports whether the item is a package of services rather than of Theseus.
func (it Item) OfServices() bool { return len(it.Services) > 0 }

func services(f staging.Facts) (all []Service) {
	for _, b := range f.Services {
		all = append(all, Service{Name: b.Name, Version: b.Version, From: b.From, Rollback: b.Rollback, MaxUnavailable: b.MaxUnavailable,
			Backup: slices.Contains(b.Commands, string(manifest.Backup))})
	}
	return all
}

// checkServices validates the name, versions and rules of a service package.
func (it Item) checkServices() error {
	if it.Reachable != nil {
		return errors.New("field \"reachable\": allowed only for a package of Theseus; for a service, use the field \"from\"")
	}
	for _, s := range append([]Service{{Name: it.Name, Version: it.Version}}, it.Services...) {
		if err := manifest.CheckRelease(s.Name, s.Version); err != nil {
			return err
		}
		if s.From != "" && manifest.CheckFrom(s.From) != nil {
			return fmt.Errorf("from %q: expected versions such as \">= 3.3, < 3.5\"", s.From)
		}
	}
	return nil
}
