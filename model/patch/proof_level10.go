package patch

import (
	"time"

	"github.com/theseusd/theseus/model"
)

// This file carries the proofs and the bakes of protocol level 10 into a host's first record.

// AdoptProven counts some versions, by binary, as having passed a bake, unless the host has an earlier one.
func (h *Proof) AdoptProven(versions map[string]string, bake time.Duration) {
	for name, version := range versions {
		name = bareName(name)
		if p, installed := h.Packages[name]; installed && h.Platform.Compare(p.Version, version) >= 0 {
			p.Former = append(p.Former, Former{version, max(bake, LeastBake)})
			h.Packages[name] = p
		}
	}
}

// AdoptBake gives the installed updates of a run all the time that its clock has.
func (h *Proof) AdoptBake(id string, changes []model.PackageChange) {
	batch := h.nextBatch()
	h.Batches[batch] = Batch{Offsets: map[string]time.Duration{id: 0}}
	for _, one := range changes {
		name := bareName(one.Name)
		if p := h.Packages[name]; p.Version == one.To && p.Batch != 0 && len(h.Batches[p.Batch].Offsets) == 0 {
			p.Batch = batch
			h.Packages[name] = p
		}
	}
	h.tidyBatches()
}
