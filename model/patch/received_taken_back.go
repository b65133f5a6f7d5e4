package patch

import (
	"cmp"
	"slices"

	"github.com/theseusd/theseus/model"
)

// TakenBackMark returns the mark of a patch that later undos have taken back, with the IDs of their hosts, or nil. An undo is
// newer than its patch, so the history has it for as long.
func TakenBackMark(patch *model.Upgrade, history []model.Upgrade) *model.TakenBack {
	if !Updates(patch) {
		return nil
	}
	mark := model.TakenBack{Whole: true}
	for _, row := range patch.Members {
		installed := slices.Concat(patch.Kept[row.ID].Packages, Installed(row))
		if len(installed) == 0 {
			continue
		}
		undo := firstUndo(history, row, installed)
		if undo == nil {
			mark.Whole = false
			continue
		}
		mark.Hosts = append(mark.Hosts, row.ID)
		if at := undo.Member(row.ID).Since; at > mark.At {
			mark.Run = undo.ID
			mark.By = cmp.Or(undo.StartedBy, undo.By)
			mark.At = at
		}
	}
	if len(mark.Hosts) == 0 {
		return nil
	}
	return &mark
}

// firstUndo returns the first run after a host's turn that has taken one of its updates back, or nil. history has the newest
// run first.
func firstUndo(history []model.Upgrade, turn model.Progress, installed []model.PackageChange) *model.Upgrade {
	for i := range slices.Backward(history) {
		undo := &history[i]
		if !IsPatch(undo) || !undo.Archive.Hosts.Undo {
			continue
		}
		row := undo.Member(turn.ID)
		if row == nil || row.Step != model.StepDone || row.Host == nil || row.Claimed < turn.Claimed {
			continue
		}
		for _, gone := range Withdrawn(row.Host.Packages) {
			same := func(one model.PackageChange) bool { return one.Name == gone.Name && one.To == gone.To }
			if slices.ContainsFunc(installed, same) {
				return undo
			}
		}
	}
	return nil
}
