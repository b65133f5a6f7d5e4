package staging

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/staging/archivefile"
)

// Recipe holds the inputs of a package build.
type Recipe struct {
	// Version is the package's version, with or without a leading v. It may be given in Extra
	// instead.
	Version string
	// Bins maps a platform (linux/amd64) to the directory with its theseusd and, optionally, its
	// theseus.
	Bins map[string]string
	// Migrations maps a platform to the directory with a program for each migration that Extra
	// declares.
	Migrations map[string]string
	// Installers is an optional directory with the deb and rpm files of this version, under their usual names.
	Installers string
	// Extra is a manifest with additional fields. It must not contradict Version and Bins.
	Extra []byte
	// Notes is optional plain text for operators.
	Notes []byte
	// Format is the container format. The default is zip.
	Format archivefile.Format
	// Compress deflates the binaries in a zip. A tar.gz is always compressed.
	Compress bool
	// Key signs the package. If it is nil, the package is unsigned.
	Key *Key
}

// Build writes a package to w. The output is reproducible. The files of the Proof come first, so that a
// receiver can refuse the package before its binaries arrive.
func Build(w io.Writer, r Recipe) error {
	m, err := r.manifest()
	if err != nil {
		return err
	}
	if err := r.checkNotes(); err != nil {
		return err
	}
	found, err := r.programs(m)
	if err != nil {
		return err
	}
	to := r.packer(w)
	if err := found.proof(m, r).pack(to); err != nil {
		return err
	}
	if err := r.packNotes(to); err != nil {
		return err
	}
	for _, one := range found {
		if err := one.pack(to); err != nil {
			return err
		}
	}
	return to.Close()
}

func (r Recipe) packer(w io.Writer) archivefile.Packer {
	if r.Compress {
		return archivefile.NewCompressingPacker(w, r.Format)
	}
	return archivefile.NewPacker(w, r.Format)
}

// BuildFile builds a package and writes it to path atomically.
func BuildFile(path string, r Recipe) error {
	err := durable.Write(path, 0o644, func(w io.Writer) error { return Build(w, r) })
	if err != nil && model.KindOf(err) == "" {
		return fmt.Errorf("build %s: %w", path, err)
	}
	return err
}

// manifest merges the recipe with its extra fields.
func (r Recipe) manifest() (Manifest, error) {
	m := Manifest{Name: Product, Version: strings.TrimPrefix(r.Version, "v")}
	m.Platforms = slices.Sorted(maps.Keys(r.Bins))
	if len(r.Extra) > 0 {
		extra, err := decodeManifest(r.Extra)
		if err != nil {
			return m, err
		}
		if err := m.join(extra); err != nil {
			return m, err
		}
	}
	if err := m.check(); err != nil {
		return m, err
	}
	return m, r.checkMigrations(m)
}

// join fills the fields that m lacks from extra.
func (m *Manifest) join(extra Manifest) error {
	if m.Version == "" {
		m.Version = extra.Version
	}
	m.Rules, m.Migrations = extra.Rules, extra.Migrations
	for _, field := range []struct{ name, own, extra string }{
		{"name", m.Name, extra.Name},
		{"version", m.Version, extra.Version},
		{"platforms", strings.Join(m.Platforms, ","), strings.Join(extra.Platforms, ",")},
	} {
		if field.extra != "" && field.extra != field.own {
			return archivefile.Refused("the extra manifest's field %q is %q, but the package is built with %q: use the same value", field.name, field.extra, field.own)
		}
	}
	return nil
}

// program is a binary to be packed.
type program struct {
	name, path string
	size       int64
	sum        archivefile.Digest
}

// programs lists binaries in packing order.
type programs []program

// programs finds all binaries that the manifest requires.
func (r Recipe) programs(m Manifest) (all programs, err error) {
	for _, platform := range m.Platforms {
		if err := all.release(platform, r.Bins[platform], m.Version); err != nil {
			return nil, err
		}
	}
	if err := all.installers(m, r.Installers); err != nil {
		return nil, err
	}
	return all, all.migrations(m, r.Migrations)
}

// release adds the daemon and, if dir has it, the CLI. Both must be of the given version.
func (all *programs) release(platform, dir, version string) error {
	if err := all.addStamped(daemonName(platform), filepath.Join(dir, "theseusd"), version); err != nil {
		return err
	}
	err := all.addStamped(cliName(platform), filepath.Join(dir, "theseus"), version)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

func (all *programs) addStamped(name, path, version string) error {
	stated, err := all.add(name, path)
	if err != nil {
		return err
	}
	if why := archivefile.Mislabelled(name, version, stated.Stamps); why != "" {
		return model.Problemf(model.Refused, "build the package: %s: %s", path, why)
	}
	return nil
}

// add inspects the file at path, which must be built for the platform in name.
func (all *programs) add(name, path string) (stated archivefile.Statement, err error) {
	f, size, err := openRegular(path)
	if err == nil {
		defer f.Close()
	} else if model.KindOf(err) != model.Refused {
		return stated, fmt.Errorf("build the package: %w", err)
	}
	if err != nil || size == 0 {
		return stated, model.Problemf(model.Refused, "build the package: %s is empty or not a regular file", path)
	}
	found, sum := archivefile.FinderFor(name), sha256.New()
	if _, err := io.Copy(io.MultiWriter(sum, found), f); err != nil {
		return stated, fmt.Errorf("build the package: %s: %w", path, err)
	}
	stated = found.Statement()
	if why := archivefile.Foreign(name, stated); why != "" {
		return stated, model.Problemf(model.Refused, "build the package: %s: %s", path, why)
	}
	*all = append(*all, program{name, path, size, archivefile.Digest(sum.Sum(nil))})
	return stated, nil
}

// proof returns the proof for the binaries and r's notes, signed if r has a key.
func (all programs) proof(m Manifest, r Recipe) Proof {
	manifest := m.format()
	covered := sums{archivefile.ManifestName: sha256.Sum256(manifest)}
	for _, one := range all {
		covered[one.name] = one.sum
	}
	if r.Notes != nil {
		covered[archivefile.NotesName] = sha256.Sum256(r.Notes)
	}
	p := Proof{Manifest: manifest, Sums: covered.format()}
	if r.Key != nil {
		p.Signature = r.Key.sign(p.Sums, comment(m.Version))
	}
	return p
}

// pack writes the binary, and fails if it has changed since it was inspected.
func (p program) pack(to archivefile.Packer) error {
	f, err := os.Open(p.path)
	if err != nil {
		return fmt.Errorf("build the package: %w", err)
	}
	defer f.Close()
	sum := sha256.New()
	if err := packFile(to, p.name, 0o755, p.size, io.TeeReader(io.LimitReader(f, p.size), sum)); err != nil {
		return err
	}
	if archivefile.Digest(sum.Sum(nil)) != p.sum {
		return model.Problemf(model.Conflict, "build the package: %s changed during the build: build the package again once the file is complete", p.path)
	}
	return nil
}

// packFile writes one file of size bytes.
func packFile(to archivefile.Packer, name string, mode fs.FileMode, size int64, body io.Reader) error {
	w, err := to.Create(name, mode, size)
	if err == nil {
		_, err = io.Copy(w, body)
	}
	if err != nil {
		return fmt.Errorf("build the package: %s: %w", name, err)
	}
	return nil
}

// comment returns the trusted comment of a package's signature.
func comment(version string) string { return Product + " " + version }
