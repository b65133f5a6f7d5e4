package pass

import (
	"cmp"
	"strings"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/model"
)

// PatchLabels tells the two sides of a patch apart, which have the same version: each label is
// that version with the start of an image, such as "3.4.23 (5d41402a)". The old side gets none
// if the hosts come from different images. Both are "" for any other upgrade.
func PatchLabels(up *model.Upgrade) (from, to string) {
	if !up.OfServices() || up.Archive.Restart || !manifest.SameVersion(up.From, up.Archive.Version) {
		return "", ""
	}
	var first *model.Progress
	for i, row := range up.Members {
		switch {
		case row.Image == Target(up, row):
		case first == nil:
			first, from, to = &up.Members[i], label(up.From, row.Image), label(up.Archive.Version, Target(up, row))
		case row.Service == first.Service && row.Image != first.Image:
			from = ""
		}
	}
	return from, to
}

// Versions returns the two versions of any upgrade for messages, with the labels of a patch.
func Versions(up *model.Upgrade) (from, to string) {
	from, to = PatchLabels(up)
	return cmp.Or(from, up.From), cmp.Or(to, up.Archive.Version)
}

func label(version, image string) string {
	digest := strings.TrimPrefix(image, "sha256:")
	return version + " (" + digest[:min(8, len(digest))] + ")"
}
