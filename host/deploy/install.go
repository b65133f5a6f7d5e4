// Package deploy installs, inspects and prunes the trees of a service. It stops and starts the service, and switches it between trees.
// backups*.go keeps its backups, distro*.go finds the packages that own its files, and hazard*.go the obstacles to its adoption.
package deploy

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"runtime"
	"slices"
	"syscall"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/internal/testrig/crash"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/staging/archivefile"
)

// limits are generous, because staging has already applied the member's limits on size and ratio.
var limits = archivefile.Limits{Size: 1 << 40, Entries: archivefile.DefaultLimits().Entries, Ratio: 2000}

// Offer is a package whose proof (its signed checksums) is known, and whose bytes are fetched only if a tree
// is missing.
type Offer struct {
	Proof    staging.Proof
	Lists    []model.KeyList
	Services []string // the package's services to install
	// Open returns the package. It may use the directory scratch, which is deleted afterwards.
	Open func(scratch string) (*staging.Package, error)
}

// OpenPackage reads the list of files and the proof of a package. It verifies nothing.
func OpenPackage(ctx context.Context, r io.ReaderAt, size int64) (*staging.Package, staging.Proof, error) {
	p, err := staging.OpenContext(ctx, r, size, limits)
	if err != nil {
		return nil, staging.Proof{}, err
	}
	proof, err := p.Proof()
	return p, proof, err
}

// OpenOffer opens a package for the services in it that are adopted on this host, if Debian's rules allow it.
func OpenOffer(ctx context.Context, l records.Local, r io.ReaderAt, size int64, lists []model.KeyList) (Offer, error) {
	p, proof, err := OpenPackage(ctx, r, size)
	if err != nil {
		return Offer{}, err
	}
	m, err := ParseManifest(proof)
	o := Offer{Proof: proof, Lists: lists, Open: func(string) (*staging.Package, error) { return p, nil }}
	for _, block := range m.Services {
		if _, err := l.Service(block.Name).ReadAdoption(); model.KindOf(err) != model.NotFound {
			o.Services = append(o.Services, block.Name)
		}
	}
	if err != nil {
		return o, err
	}
	return o, checkOffer(ctx, l, m, o.Services)
}

func ParseManifest(proof staging.Proof) (manifest.Manifest, error) {
	if !manifest.IsService(proof.Manifest) {
		return manifest.Manifest{}, host.Refused("the package holds no service: build one with `theseus package build MANIFEST`")
	}
	m, err := manifest.Parse(proof.Manifest)
	if err != nil {
		return m, host.Refused("the package's manifest: %v", err)
	}
	return m, nil
}

// installation describes a tree that the host lacks and has to unpack.
type installation struct {
	records.Service
	records.View
	next records.Tree
}

// InstallOffer implements Install of host.Host, for a package that has not been fetched yet. It installs all trees or none.
func InstallOffer(ctx context.Context, l records.Local, o Offer) (err error) {
	var missing []installation
	for _, name := range slices.Compact(slices.Sorted(slices.Values(o.Services))) { // a fixed lock order prevents deadlocks
		s := l.Service(name)
		if _, err := s.ReadFinished(); err != nil {
			return err
		}
		unlock, err := s.LockInstall(ctx, records.InstallWait)
		if err != nil {
			return err
		}
		defer unlock()
		in, needed, err := admit(l, s, o)
		if err != nil {
			return err
		}
		if needed {
			defer os.RemoveAll(s.File(records.ScratchDir))
			missing = append(missing, in)
		} else if err := in.renewRecord(); err != nil {
			return err
		}
	}
	if len(missing) == 0 {
		return nil
	}
	err = install(ctx, o, missing)
	if errors.Is(err, syscall.ENOSPC) || errors.Is(err, syscall.EDQUOT) {
		return host.Refused("the disk of %s became full while the package was unpacked: free some disk space, and try again", l.Root+records.TreesDir)
	}
	return err
}

// admit verifies an offer for one service, and reports whether its tree has to be unpacked.
func admit(l records.Local, s records.Service, o Offer) (in installation, needed bool, err error) {
	in.Service = s
	if in.View, err = s.View(); err != nil {
		return in, false, err
	}
	in.Links = tree.RealLinks(s.TreeDir(in.Current.Image), in.Links)
	facts, err := verify(s, in.Adoption, o, l.Trust)
	if err != nil {
		return in, false, err
	}
	if in.next, err = RecordOf(o.Proof, facts, s.Name); err != nil {
		return in, false, err
	}
	image := in.next.Image
	if image == in.Current.Image || in.Intent != nil && image == in.Intent.To {
		return in, false, nil // a tree in use is never replaced; Drift reports any changes to it
	}
	if image != in.Kept {
		if err := s.MayFollow(in.View, image, in.next.Manifest); err != nil {
			return in, false, err
		}
		if err := refuseOlder(in.next.Debs.Own, in.Current.Debs.Own); err != nil {
			return in, false, err
		}
	}
	if _, err := s.Tree(image); err != nil {
		return in, true, nil
	}
	changes, err := tree.Changes(s.TreeDir(image), s.Index(image))
	if err != nil || len(changes) > 0 {
		return in, true, nil
	}
	// The host may have protected a file since that tree was unpacked.
	needed, err = in.layout().Exposes(s.TreeDir(in.Current.Image), s.TreeDir(image))
	return in, needed, err
}

func (in installation) layout() tree.Layout {
	return tree.Layout{Root: in.Root, Paths: in.Paths, Links: in.Links}
}

// RecordOf returns the record for one tree of a verified package. It fails if the tree is for another
// platform.
func RecordOf(proof staging.Proof, facts staging.Facts, name string) (records.Tree, error) {
	m, err := ParseManifest(proof)
	if err != nil {
		return records.Tree{}, err
	}
	block := slices.IndexFunc(m.Services, func(s manifest.Service) bool { return s.Name == name })
	build := slices.IndexFunc(facts.Services, func(b model.ServiceBuild) bool { return b.Name == name })
	if block < 0 || build < 0 {
		return records.Tree{}, host.Refused("the package holds no service %s: use a package that was built from its manifest", name)
	}
	b, here := facts.Services[build], runtime.GOOS+"/"+runtime.GOARCH
	if b.Platform != "" && b.Platform != here {
		return records.Tree{}, host.Refused("%s %s is built for %s, but this host is %s: build the package from programs for %[4]s", name, b.Version, b.Platform, here)
	}
	return records.Tree{Image: b.Image, Manifest: m.Services[block], Debs: m.Services[block].Debs,
		Along: otherImages(facts, name), Signers: facts.Keys}, nil
}

func install(ctx context.Context, o Offer, missing []installation) error {
	for _, in := range missing {
		if err := NewScratch(in.Service); err != nil {
			return err
		}
	}
	p, err := o.Open(missing[0].File(records.ScratchDir))
	if err != nil {
		return err
	}
	if err := CheckVerified(p, o.Proof); err != nil {
		return err
	}
	for _, in := range missing {
		if err := in.unpack(ctx, p); err != nil {
			return err
		}
	}
	for _, in := range missing {
		if err := crash.Point("unpack-commit", func() error { return Commit(in.Service, in.next.Image) }); err != nil {
			return err
		}
		if err := in.WriteTree(in.next); err != nil {
			return err
		}
	}
	return nil
}

// CheckVerified returns an error unless a package's checksums are those whose signature was verified. Its
// files are then checked against those checksums.
func CheckVerified(p *staging.Package, verified staging.Proof) error {
	proof, err := p.Proof()
	if err == nil && !slices.Equal(proof.Sums, verified.Sums) {
		err = host.Refused("the package is not the one whose signature was verified: stage it again")
	}
	return err
}

// NewScratch makes an empty scratch directory that only its owner can enter.
func NewScratch(s records.Service) error {
	if err := os.RemoveAll(s.File(records.ScratchDir)); err != nil {
		return err
	}
	return os.Mkdir(s.File(records.ScratchDir), 0o700)
}

func ScratchTree(s records.Service) string  { return s.File(records.ScratchDir) + "/tree" }
func ScratchIndex(s records.Service) string { return s.File(records.ScratchDir) + "/index" }

// unpack writes the tree and its index to the scratch directory.
func (in installation) unpack(ctx context.Context, p *staging.Package) error {
	r, size, err := p.Tree(in.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	if err := disk.CheckRoom(in.Dir(), size); err != nil {
		return err
	}
	if err := tree.Unpack(ctx, r, ScratchTree(in.Service), in.layout()); err != nil {
		return fmt.Errorf("unpack %s %s: %w", in.Name, in.next.Manifest.Version, err)
	}
	if err := in.KeepsTypes(in.View, ScratchTree(in.Service), in.next.Manifest); err != nil {
		return err
	}
	if err := errors.Join(in.keepsPackages(), in.keepOutwardLinks()); err != nil {
		return err
	}
	if err := in.layout().KeepPrivate(in.TreeDir(in.Current.Image), ScratchTree(in.Service)); err != nil {
		return fmt.Errorf("keep the permissions of the private files of %s: %w", in.Name, err)
	}
	_, err = tree.WriteIndex(ScratchTree(in.Service), ScratchIndex(in.Service))
	return err
}

// keepsPackages refuses a tree that drops all of a Debian package's files from an adopted directory. A tree
// that keeps some of the files counts as an upgrade of that package.
func (in installation) keepsPackages() error {
	owners, err := disk.ReadOptional[map[string][]string](in.File(records.OwnersFile))
	if err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(owners)) {
		has := func(dir string) bool {
			return slices.ContainsFunc(owners[name], func(path string) bool { return disk.Exists(dir + path) })
		}
		if has(in.TreeDir(in.Current.Image)) && !has(ScratchTree(in.Service)) {
			return host.Refused("%s %s drops the files of the package %s, such as %s: add that package's files to the manifest; or release the service, remove that package and adopt the service again",
				in.Name, in.next.Manifest.Version, name, owners[name][0])
		}
	}
	return nil
}

// Forget removes the record of a tree, so that it no longer counts as installed.
func Forget(s records.Service, image string) error { return durable.Remove(s.TreeDir(image) + ".json") }

// Commit makes the scratch tree durable and gives it its name. The caller writes its record.
func Commit(s records.Service, image string) error {
	if err := Forget(s, image); err != nil {
		return err
	}
	if err := Discard(s, image); err != nil {
		return err
	}
	if err := os.Rename(ScratchTree(s), s.TreeDir(image)); err != nil {
		return err
	}
	if err := os.Rename(ScratchIndex(s), s.Index(image)); err != nil {
		return err
	}
	return tree.Sync(s.Dir())
}
