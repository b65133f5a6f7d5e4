package records

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/internal/text/shellword"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model/manifest"
)

// A registered service is only a manifest, which root or configuration management writes. Its files stay
// with the package manager. To the rest of this package it looks like an adoption without paths.

func (s Service) ManifestFile() string { return s.Root + EnvDir + "/" + s.Name + ".yaml" }

// IsRegistered reports whether the service has a manifest and is not adopted.
func (s Service) IsRegistered() bool {
	return ValidName.MatchString(s.Name) && disk.Exists(s.ManifestFile()) && !disk.Exists(s.File(AdoptionFile))
}

// registeredImage returns the image ID of a registered service. The ID is constant, so that a changed
// manifest does not look like another version.
func (s Service) registeredImage() string {
	return fmt.Sprintf("sha256:%x", sha256.Sum256([]byte("registered "+s.Name)))
}

// registeredNames returns the names of the manifests. A user who may not read their directory sees none.
func registeredNames(root string) (names []string, err error) {
	entries, err := os.ReadDir(root + EnvDir)
	for _, e := range entries {
		if name, cut := strings.CutSuffix(e.Name(), ".yaml"); cut && !e.IsDir() && ValidName.MatchString(name) {
			names = append(names, name)
		}
	}
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission) {
		return nil, nil
	}
	return names, err
}

var manifestLike = lazyregexp.New(`(?i)^[^.].*\.ya?ml(\.txt)?$`)

// StrayManifests implements host.System.
func (l Local) StrayManifests() (found []string) {
	root := l.Root
	entries, _ := os.ReadDir(root + EnvDir) // registeredNames reports the error
	for _, e := range entries {
		name, cut := strings.CutSuffix(e.Name(), ".yaml")
		if manifestLike.MatchString(e.Name()) && !(cut && ValidName.MatchString(name)) {
			found = append(found, fmt.Sprintf("%q registers no service, because its name is not NAME.yaml in lower case", root+EnvDir+"/"+e.Name()))
		}
	}
	return found
}

// ReadRegistration reads the manifest, and wraps it in a treeRecord. The record's Image is set even if there
// is an error.
func (s Service) ReadRegistration() (Tree, error) {
	t := Tree{Image: s.registeredImage(), Registered: true}
	if err := disk.CheckProtected(s.Root, s.ManifestFile()); err != nil {
		return t, err
	}
	text, err := textfile.ReadFile(s.ManifestFile(), textfile.Limit)
	if errors.Is(err, fs.ErrPermission) {
		return t, host.Refused("theseusd cannot read %s: run `chmod 644 %s`, and keep secrets in %s",
			s.ManifestFile(), shellword.Quote(s.ManifestFile()), s.EnvFile())
	} else if err != nil {
		return t, host.Refused("read the manifest of %s: %v", s.Name, err)
	}
	m, err := parseOnce(s.Name, text)
	if err != nil {
		return t, host.Refused("%s, %v", s.ManifestFile(), err)
	}
	t.Manifest = m
	return t, nil
}

func (s Service) registeredView() (v View, err error) {
	if v.Current, err = s.ReadRegistration(); err != nil {
		return v, err
	}
	m := v.Current.Manifest
	v.Adoption = Adoption{Format: Format, Unit: m.Unit, User: m.User, RunAs: m.User}
	if info, err := os.Stat(s.ManifestFile()); err == nil && m.Unit == "" && m.User == "" {
		v.RunAs = fmt.Sprint(info.Sys().(*syscall.Stat_t).Uid)
	}
	v.State, err = disk.ReadOptional[State](s.File(StateFile))
	return v, err
}

// Permission returns what root has allowed for an adopted or a registered service.
func (s Service) Permission() (Adoption, error) {
	if !s.IsRegistered() {
		return s.ReadFinished()
	}
	v, err := s.registeredView()
	return v.Adoption, err
}

// UnitUser returns the user of a registered service's unit.
func (s Service) UnitUser() (string, error) {
	t, err := s.ReadRegistration()
	if err != nil {
		return "", err
	}
	return unit.Unit{Name: t.Manifest.Unit, Timeout: SystemdLimit}.User(context.Background())
}

// StateDir returns the service's directory, or its nearest existing parent.
func (s Service) StateDir() string {
	dir := s.Dir()
	for !disk.Exists(dir) {
		dir = filepath.Dir(dir)
	}
	return dir
}

// FilesOf returns the directory that holds a tree's files. For a registered service that is the host's root.
func (s Service) FilesOf(t Tree) string {
	if t.Registered {
		return s.Root
	}
	return s.TreeDir(t.Image)
}

// IsRegistered reports whether a service is registered on the host below root.
func IsRegistered(root, name string) bool {
	return Service{disk.AbsoluteRoot(root), name}.IsRegistered()
}

// Has reports whether a service is registered or adopted on the host below root.
func Has(root, name string) bool {
	s := Service{disk.AbsoluteRoot(root), name}
	return s.IsRegistered() || ValidName.MatchString(name) && disk.Exists(s.File(AdoptionFile))
}

func (s Service) UnknownNeeds(m manifest.Service) string {
	unknown := lists.Without(m.Needs, func(name string) bool {
		other := Service{s.Root, name}
		return other.IsRegistered() || disk.Exists(other.File(AdoptionFile))
	})
	if len(unknown) == 0 {
		return ""
	}
	return fmt.Sprintf("%s needs %s, which is neither registered nor adopted on this host, so it does not affect the stop order: check the name with `theseus service list`", m.Name, strings.Join(unknown, ", "))
}
