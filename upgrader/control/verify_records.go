package control

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/drive"
)

// compareRecords compares the members' digests at one log index. It compares only members of the same build,
// because another build may encode the same data differently.
func (v *verification) compareRecords(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drive.CompareLimit)
	defer cancel()
	index, err := v.by.Comparer.Mark(ctx)
	if err != nil {
		v.report.Notes = append(v.report.Notes, fmt.Sprintf("the members' records were not compared: %v", err))
		return
	}
	builds := map[string][]model.Member{}
	for _, m := range v.Members {
		if row := v.rows[m.ID]; row.OK {
			builds[row.Image] = append(builds[row.Image], m)
		}
	}
	for _, image := range slices.Sorted(maps.Keys(builds)) {
		digests, err := v.by.Comparer.Digests(ctx, builds[image], index)
		if err != nil {
			v.report.Notes = append(v.report.Notes, fmt.Sprintf("not all members' records were compared: %v", err))
		}
		for _, f := range v.by.Comparer.Findings(v.Members, digests) {
			v.addFinding(f)
		}
	}
}
