package patch

import (
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

func (answers) Attention(up *model.Upgrade) spec.Attention {
	scheduled := up.Archive.Hosts.Scheduled
	return spec.Attention{
		Harmless: up.Phase == model.PhaseFailed && !NeedsOperator(up),
		Patient:  scheduled != nil,
		Quiet:    Purpose(up) == model.PatchSearch && !foundCulprit(up),
	}
}

// foundCulprit reports whether a search has failed with a single suspect.
func foundCulprit(up *model.Upgrade) bool {
	return Purpose(up) == model.PatchSearch && up.Phase == model.PhaseFailed && len(withheldVersions(up)) == 1
}
