package turn

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/patch"
	"github.com/theseusd/theseus/upgrader/agent/local"
	"github.com/theseusd/theseus/upgrader/peer"
)

// pathHostPackage asks a member about one package of its host.
const pathHostPackage = "/host/package"

// PackageAnswer is a host's answer about a binary or a source package.
type PackageAnswer struct {
	Source  string   // "" if the host knows no such package
	Pending []string // the versions of the last known updates of that source: those of its binaries, and its own

	New      bool              `json:",omitempty"` // it is not installed, and a pending update brings it
	Versions map[string]string `json:",omitempty"` // the source's version for that of each pending binary
	Nearest  string            `json:",omitempty"` // without Source, the name that may have been meant
	Kernels  []string          `json:",omitempty"` // for the kernel's plain name, the sources of the host's images
	Tools    []string          `json:",omitempty"` // the pending versions of Source, if it builds none of those images
}

// Meant returns the sources whose versions count. A kernel has the version of its image, whatever those of headers and tools.
func (p PackageAnswer) Meant() []string {
	if len(p.Kernels) > 0 {
		return p.Kernels
	}
	return []string{p.Source}
}

func (w *Inventory) answerPackage(ctx context.Context, name string) (PackageAnswer, error) {
	if err := patch.CheckWithheld(model.PackageVersion{Package: name}); err != nil {
		return PackageAnswer{}, err
	}
	return describePackage(name, w.PackageSources(ctx), *cmp.Or(w.HostStatus(), &model.HostStatus{})), ctx.Err()
}

func describePackage(name string, installed map[string]string, s model.HostStatus) (p PackageAnswer) {
	coming := patch.Builds(s.Builds).Sources()
	present := sourceNamed(name, installed)
	if p.Kernels = patch.KernelSources(name, installed); len(p.Kernels) > 0 {
		present = name
	}
	p.Source = cmp.Or(present, sourceNamed(name, coming))
	if p.Source == "" {
		p.Nearest = natural.Nearest(name, slices.AppendSeq(slices.Collect(maps.Keys(installed)), maps.Values(installed)))
		return p
	}
	p.New = present == ""
	p.Versions = map[string]string{}
	meant := p.Meant()
	for _, one := range s.Packages {
		if source := patch.SourceOf(one.Name, installed); !slices.Contains(meant, source) {
			if source == p.Source {
				p.Tools = local.AppendMissing(p.Tools, one.To)
			}
			continue
		}
		p.Pending = local.AppendMissing(p.Pending, one.To)
		if version := s.Builds[one.Name].Version; version != "" {
			p.Versions[one.To] = version
		}
	}
	for _, binary := range slices.Sorted(maps.Keys(s.Builds)) {
		if b := s.Builds[binary]; slices.Contains(meant, b.Source) && b.Version != "" {
			p.Pending = local.AppendMissing(p.Pending, b.Version)
		}
	}
	return p
}

// sourceNamed returns the source with a name, or else that of the binary with the name, or "".
func sourceNamed(name string, sources map[string]string) string {
	if source := patch.CanonicalName(name); slices.Contains(slices.Collect(maps.Values(sources)), source) {
		return source
	}
	return sources[name]
}

// Packages asks every member about a package. Members that do not answer are missing.
func (w *Inventory) Packages(ctx context.Context, members map[string]model.Member, name string) map[string]PackageAnswer {
	ctx, cancel := context.WithTimeout(ctx, 2*peer.Limit)
	defer cancel()
	return local.AskAll(members, func(id string) (p PackageAnswer, answered bool) {
		err := w.Cluster.Call(ctx, id, pathHostPackage, name, &p)
		return p, err == nil
	})
}
