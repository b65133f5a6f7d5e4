package hostrun

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

// Package fsm applies the log by these rules, so a change of their results needs a new protocol level.

// Dispatched reports whether each host of a patch or a reboot begins as soon as its groups allow. up may be nil.
func Dispatched(up *model.Upgrade) bool {
	return up != nil && up.Archive.Hosts != nil && up.Options.Beside()
}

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

// Due reports whether a host waits for a turn, and not for the first hosts.
func Due(up *model.Upgrade, row model.Progress) bool {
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
		if Due(up, row) {
			return false
		}
		othersWait = othersWait || row.Step == model.StepWaiting
	}
	return othersWait
}

// BakeTime returns how long the first hosts are watched.
func BakeTime(o model.Options) time.Duration {
	d, _ := time.ParseDuration(o.More[model.OptionBake]) // 0 without the option; a start has checked it
	return d
}

// Reboots reports whether a host is known to reboot in its turn.
func Reboots(up *model.Upgrade, row model.Progress) bool {
	return row.Host != nil && row.Host.Reboot || up.Archive.Hosts != nil && up.Archive.Hosts.Reboot == model.RebootAlways
}

// Untried returns the versions that other hosts get and no first host gets, as "NAME VERSION".
func Untried(o model.Options, rows []model.Progress) []string {
	if len(o.First) == 0 {
		return nil
	}
	tried := map[string]bool{}
	for _, row := range rows {
		first := slices.Contains(o.First, row.ID)
		for _, one := range cmp.Or(row.Host, &model.HostWork{}).Packages {
			version := one.Name + " " + one.To
			tried[version] = tried[version] || first
		}
	}
	maps.DeleteFunc(tried, func(_ string, tried bool) bool { return tried })
	return slices.Sorted(maps.Keys(tried))
}

// UntriedText describes at most limit of the versions from Untried, or returns "" if there are none.
func UntriedText(versions []string, limit int) string {
	if len(versions) == 0 {
		return ""
	}
	return "no first host tries these versions in this run: " + natural.List(versions, limit)
}
