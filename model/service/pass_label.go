package service

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/os/deb"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/manifest"
)

// Labels returns display labels for the old and the new version in an upgrade of services. A label is "" if
// the version alone is enough, and is otherwise the Debian version. If that does not distinguish the two
// sides of a patch, the start of the image's digest is appended, as in "3.4.23 (5d41402a)". The old side gets
// no digest if the hosts start from different images. If the services have different versions, the old side
// is "earlier versions".
func Labels(up *model.Upgrade) (from, to string) {
	if k := kind.Of(up); !k.HasPasses || !k.HasPackage {
		return "", ""
	}
	if slices.ContainsFunc(up.Members, func(row model.Progress) bool { return differ(up.Archive, row.Service, up.Members[0].Service) }) {
		return "earlier versions", unlessEqual(up.Archive.Label(), up.Archive.Version)
	}
	var first *model.Progress
	lowest, alike := "", true
	for i, row := range up.Members {
		if row.Image == TargetImage(up, row) {
			continue
		}
		if first == nil {
			first, lowest = &up.Members[i], row.FromDeb
		}
		if row.Service == first.Service {
			alike = alike && row.Image == first.Image
			if deb.Compare(row.FromDeb, lowest) < 0 { // "" is the lowest
				lowest = row.FromDeb
			}
		}
	}
	from, to = up.From, up.Archive.Label()
	if manifest.IsVersionOf(deb.Package{Version: lowest}, up.From) {
		from = model.VersionLabel(up.From, lowest)
	}
	revised := from != to && to != up.Archive.Version
	if first != nil && !revised && manifest.SameVersion(up.From, up.Archive.Version) {
		if to = withImage(to, TargetImage(up, *first)); alike {
			from = withImage(from, first.Image)
		}
	}
	return unlessEqual(from, up.From), unlessEqual(to, up.Archive.Version)
}

// Versions returns the old and the new version with their labels, as messages show them. It works for any
// kind of upgrade.
func Versions(up *model.Upgrade) (from, to string) {
	from, to = Labels(up)
	return cmp.Or(from, up.From), cmp.Or(to, up.Archive.Version)
}

func differ(a model.Archive, service, other string) bool {
	x, y := a.Build(service), a.Build(other)
	return x != nil && y != nil && x.Version != y.Version
}

// Origin returns the version that a rollback returns to, as messages show it. It works for any kind of
// upgrade.
func Origin(up *model.Upgrade) string {
	from, _ := Versions(up)
	if o := up.Outage; o != nil && (o.Converted() || o.Stage.Back()) { // it may have begun under an earlier package
		for _, in := range o.Instances {
			if in.Service == up.Archive.Services[0].Name && manifest.Lower(in.From, up.From) {
				return in.From
			}
		}
	}
	return from
}

func withImage(version, image string) string {
	digest := strings.TrimPrefix(image, "sha256:")
	return version + " (" + digest[:min(8, len(digest))] + ")"
}

func unlessEqual(label, version string) string {
	if label == version {
		return ""
	}
	return label
}
