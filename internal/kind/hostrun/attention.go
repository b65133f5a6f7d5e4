package hostrun

import (
	"github.com/theseusd/theseus/internal/kind/spec"
	"github.com/theseusd/theseus/model"
)

func (answers) Attention(up *model.Upgrade) spec.Attention {
	scheduled := up.Archive.Hosts.Scheduled
	return spec.Attention{
		Harmless: up.Phase == model.PhaseFailed && !NeedsOperator(up),
		Patient:  scheduled != nil,
		Quiet:    scheduled != nil && scheduled.Purpose == model.PatchSearch,
	}
}
