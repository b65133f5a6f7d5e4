package adopt

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/host/tree"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
	"github.com/theseusd/theseus/staging"
)

// Options are the inputs of an adoption besides its package.
type Options struct {
	Root string
	// Member is the name to pin as THESEUS_MEMBER. If it is empty, the name from an earlier adoption is kept,
	// or else DefaultMember is used.
	Member, DefaultMember string
	// Keys are the public keys to pin, each as one word. If there are none, the keys from an earlier adoption
	// are kept, or else DefaultKeys are used.
	Keys, DefaultKeys []string
	// AllowWritableParent asserts that the service does not use its real path to write above an adopted path.
	AllowWritableParent bool
}

// Plan is the adoption of one service, checked but not begun.
type Plan struct {
	Manifest manifest.Service
	RunAs    string   // the user that runs the commands
	Keys     []string // to pin
	OwnKeys  bool     // Keys are specific to this service: a key list can replace them, but cannot add others
	Member   string   // to pin
	Signer   string   // the key that signed the package, if the package was verified with Keys
	Absent   []string // paths that do not exist yet
	Installs bool     // the host has none of the service's files, and gets those of the package

	service  records.Service
	contents deploy.Contents // the files of the service's tree in the package

	pkg         *staging.Package
	packaged    records.Tree // the record of that tree
	manifestSum [sha256.Size]byte

	allowWritableParent bool
}

// Adopted is the outcome of an adoption.
type Adopted struct {
	Version, Image string   // of the current tree
	Installed      bool     // that tree is the package's, and the service has yet to be started
	Notes          []string // for the operator
}

// PlanAdoption verifies a package, and plans the adoption of each of its services that has files on this host, or
// is to get them. It changes nothing, and runs no command of the package. The plans read pkg when they are carried out.
func PlanAdoption(ctx context.Context, pkg io.ReaderAt, size int64, o Options) (plans []Plan, skipped []string, err error) {
	p, proof, err := deploy.OpenPackage(ctx, pkg, size)
	if err != nil {
		return nil, nil, err
	}
	facts, err := p.Verify(ctx, staging.Trust{AllowUnsigned: true})
	if err != nil {
		return nil, nil, err
	}
	m, err := deploy.ParseManifest(proof)
	if err != nil {
		return nil, nil, err
	}
	root := disk.AbsoluteRoot(o.Root)
	for _, block := range m.Services {
		plan := Plan{Manifest: block, service: records.Service{Root: root, Name: block.Name}, allowWritableParent: o.AllowWritableParent}
		for _, path := range block.Paths {
			if _, err := os.Stat(root + path); errors.Is(err, os.ErrNotExist) {
				plan.Absent = append(plan.Absent, path)
			}
		}
		plan.Installs = lacksFiles(plan.service, block.Paths) && belongsHere(ctx, root, m, block)
		if len(plan.Absent) == len(block.Paths) && !plan.Installs {
			skipped = append(skipped, block.Name)
			continue
		}
		plan.pkg, plan.manifestSum = p, sha256.Sum256(proof.Manifest)
		if plan.packaged, err = deploy.RecordOf(proof, facts, block.Name); err != nil {
			return nil, nil, err
		}
		if err := plan.complete(ctx, proof, o); err != nil {
			return nil, nil, err
		}
		if err := plan.checkHost(ctx, p); err != nil {
			return nil, nil, err
		}
		plans = append(plans, plan)
	}
	if len(plans) == 0 {
		return nil, nil, refuseAll(root, m)
	}
	return plans, skipped, nil
}

// refuseAll explains why none of a package's services can be adopted or installed.
func refuseAll(root string, m manifest.Manifest) error {
	for _, block := range m.Services {
		s := records.Service{Root: root, Name: block.Name}
		if disk.Exists(s.File(records.AdoptionFile)) {
			return host.Refused("%s is adopted, but %s and its other paths are gone: "+
				"run `theseus service release %[1]s%[3]s`, and adopt it again to install the package's files",
				s.Name, root+block.Paths[0], s.RootFlag())
		}
	}
	return host.Refused("%s is not installed on this host, which has neither the files nor the unit "+
		"of any of its services: add the units that are to run here, or correct the manifest", m.Name)
}

// complete fills in a plan's keys and user, and returns an error if the host cannot carry it out.
func (p *Plan) complete(ctx context.Context, proof staging.Proof, o Options) error {
	s, m := p.service, p.Manifest
	earlier, err := p.earlier()
	if err != nil {
		return err
	}
	member, err := disk.ReadOptional[string](s.File(records.MemberFile))
	if err != nil {
		return err
	}
	p.Member = cmp.Or(o.Member, member, o.DefaultMember)
	// A service that used the cluster's keys keeps following them when root replaces them.
	p.Keys, p.OwnKeys = o.Keys, len(earlier.Keys) == 0 || earlier.OwnKeys || !sameKeys(o.Keys, o.DefaultKeys)
	if len(p.Keys) == 0 {
		p.Keys, p.OwnKeys = earlier.Keys, earlier.OwnKeys
	}
	if len(p.Keys) == 0 {
		p.Keys = o.DefaultKeys
	}
	if len(p.Keys) == 0 && m.Unit != "" {
		return host.Refused("%s runs as the unit %s, so the root helper upgrades it and needs a key to verify its packages: add --trusted-key K.pub", s.Name, m.Unit)
	}
	if len(p.Keys) > 0 {
		if p.Signer, err = p.trustedSigner(proof, earlier); err != nil {
			return err
		}
	}
	p.RunAs = strconv.Itoa(os.Geteuid())
	if m.Unit != "" {
		if p.RunAs, err = (unit.Unit{Name: m.Unit, Timeout: time.Minute}).User(ctx); err != nil {
			return host.Refused("%s: %v", s.Name, err)
		}
	}
	if m.User != "" {
		p.RunAs = m.User
	}
	_, err = instance.NewRunner(s, p.RunAs, p.Member)
	return err
}

// checkHost returns an error if adopting the paths would break the service or lose files. It runs before the
// operator confirms, and Adopt repeats it.
func (p *Plan) checkHost(ctx context.Context, pkg *staging.Package) (err error) {
	r, _, err := pkg.Tree(p.service.Name)
	if err != nil {
		return err
	}
	defer r.Close()
	if p.contents, err = deploy.ReadContents(r); err != nil {
		return host.Refused("the package's tree of %s cannot be read (%v): build the package again", p.service.Name, err)
	}
	if p.Installs {
		return p.checkInstall(ctx)
	}
	a := adopter{Plan: *p, Service: p.service}
	if a.earlier, err = p.earlier(); err == nil {
		_, err = a.checkHazards(ctx)
	}
	return err
}

// trustedSigner verifies a package with the plan's keys, and returns its signer.
func (p Plan) trustedSigner(proof staging.Proof, earlier records.Adoption) (string, error) {
	keys, err := staging.PinKeys(p.Keys, p.OwnKeys, nil)
	if sameKeys(p.Keys, earlier.Keys) {
		keys, _, err = p.service.TrustedKeys(records.Adoption{Keys: p.Keys, OwnKeys: p.OwnKeys}, nil)
	}
	if err != nil {
		return "", err
	}
	facts, err := keys.Verify(proof)
	if err != nil {
		return "", host.Refused("%v", err)
	}
	return facts.Signer, nil
}

func sameKeys(a, b []string) bool {
	return slices.Equal(slices.Sorted(slices.Values(a)), slices.Sorted(slices.Values(b)))
}

// earlier returns the record of an earlier adoption, if any, and checks the plan's paths.
func (p Plan) earlier() (records.Adoption, error) {
	s := p.service
	a, err := s.ReadAdoption()
	switch {
	case s.IsRegistered():
		return a, host.Refused("%s is registered on this host: run `theseus service release %[1]s%s` first", s.Name, s.RootFlag())
	case model.KindOf(err) == model.NotFound:
	case err != nil:
		return a, err
	case a.Unfinished == "release":
		return a, host.Refused("%s", s.DescribeUnfinished(a))
	}
	if err := s.Covers(a, p.Manifest); err != nil {
		return a, err
	}
	others, err := records.ServicesBelow(s.Root)
	if err != nil {
		return a, err
	}
	for _, path := range p.Manifest.Paths {
		for _, other := range others {
			theirs, _ := other.ReadAdoption() // the loop below catches a path that leads into a tree
			if other != s && slices.ContainsFunc(theirs.Paths, func(their string) bool { return overlap(s, path, their) }) {
				return a, host.Refused("%s belongs to the service %s, and a path can belong to only one: leave it out of the manifest's files field, or release %[2]s", s.Root+path, other.Name)
			}
		}
		for _, own := range []string{records.TreesDir, records.EnvDir, records.BackupsDir} {
			if overlap(s, path, own) {
				return a, host.Refused("%s overlaps %s, where Theseus keeps its own files: name only the service's programs in the manifest's files field", s.Root+path, s.Root+own)
			}
		}
	}
	return a, nil
}

// overlap reports whether one of two host paths lies in the other, by name or through links.
func overlap(s records.Service, a, b string) bool {
	realA, realB := disk.RealPlace(s.Root+a), disk.RealPlace(s.Root+b)
	return tree.Within(a, b) || tree.Within(b, a) || tree.Within(realA, realB) || tree.Within(realB, realA)
}

// EnvWarnings returns warnings about the service's env file.
func (p Plan) EnvWarnings() []string { return shell.EnvWarnings(p.service.EnvFile()) }
