package spec

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
)

// This file has the rules for a run whose hosts go beside each other: how many go at once, which go first, and
// how long those bake. Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// Parallel returns how many hosts of a run may have their turns at once.
func Parallel(up *model.Upgrade) int {
	return manifest.Unavailable(up.Options.More[model.OptionParallel], len(up.Members))
}

// Halted reports whether a host has failed, so that no further turn begins.
func Halted(up *model.Upgrade) bool {
	return len(up.Lost) > 0 || slices.ContainsFunc(up.Members, func(row model.Progress) bool { return row.Step == model.StepFailed })
}

// FreeTurns returns how many further turns a run may open now. Its first host goes alone.
func FreeTurns(up *model.Upgrade) int {
	done := 0
	for _, row := range up.Members {
		if row.Step == model.StepDone && row.Attempt > row.Before {
			done++
		}
	}
	limit := Parallel(up)
	switch after := up.Options.HoldAfter; {
	case Halted(up), slices.ContainsFunc(up.Members, Undoing):
		return 0
	case done == 0:
		limit = 1
	case after > 0 && up.Held != up.Runs:
		limit = min(limit, after-done)
	}
	return limit - len(up.Turns())
}

// DueForTurn reports whether a host waits for a turn, and not for the first hosts.
func DueForTurn(up *model.Upgrade, row model.Progress) bool {
	return row.Step == model.StepWaiting && up.TurnOf(row.ID) == nil && (baked(up) || slices.Contains(up.Options.First, row.ID))
}

func baked(up *model.Upgrade) bool {
	return len(up.Options.First) == 0 || up.Bake != nil && up.Bake.Over
}

// Baking reports whether the first hosts are done, and others wait for the end of their watch.
func Baking(up *model.Upgrade) bool {
	if up.Phase != model.PhaseRolling || baked(up) || up.Turn != nil || Halted(up) {
		return false
	}
	othersWait := false
	for _, row := range up.Members {
		if DueForTurn(up, row) {
			return false
		}
		othersWait = othersWait || row.Step == model.StepWaiting
	}
	return othersWait
}

// BakeTimeLeft reports whether a run is baking, and has not yet had its whole time.
func BakeTimeLeft(up *model.Upgrade) bool {
	if !Baking(up) || AwaitsApproval(up) {
		return false
	}
	return up.Bake == nil || up.Bake.Passed < BakeTime(up.Options)
}

// BakeTime returns how long the first hosts are watched.
func BakeTime(o model.Options) time.Duration {
	d, _ := time.ParseDuration(o.More[model.OptionBake]) // 0 without the option; a start has checked it
	return d
}

// BakeStep returns the time between two records of a bake's clock, which is the most that a change of leader may lose.
func BakeStep(o model.Options) time.Duration { return min(BakeTime(o)/20, 10*time.Minute) }

// Undoing reports whether a host's turn has failed, and is being undone.
func Undoing(row model.Progress) bool { return row.Host != nil && row.Host.Stage == model.HostUndoing }

// HadTurn reports whether a host has had a turn, counting turns from before the run was started again.
func HadTurn(up *model.Upgrade) bool {
	return len(up.Lost) > 0 || slices.ContainsFunc(up.Members, func(row model.Progress) bool {
		return row.Claimed != "" || row.Before > 0 || row.Step == model.StepFailed && row.Attempt > 0
	})
}

// LeftBehind reports whether a run goes on without a host that has failed its checks.
func LeftBehind(row model.Progress) bool { return row.Host != nil && row.Host.LeftBehind }

// FirstHosts returns the rows of the first hosts that take part.
func FirstHosts(up *model.Upgrade) []model.Progress {
	return lists.Without(up.Members, func(row model.Progress) bool {
		return !slices.Contains(up.Options.First, row.ID) || LeftBehind(row)
	})
}

// SameWait reports whether the wait of a bake goes on. A service that keeps restarting alternates between two causes.
func SameWait(old, now model.BakeCause) bool {
	unsteady := []model.BakeCause{model.BakeFault, model.BakeDisturbed}
	return old == now || slices.Contains(unsteady, old) && slices.Contains(unsteady, now)
}

// AwaitsApproval reports whether a run's bake has passed, and only an approval is missing.
func AwaitsApproval(up *model.Upgrade) bool {
	return up.Bake != nil && up.Bake.Wait != nil && up.Bake.Wait.Cause == model.BakeApproval
}
