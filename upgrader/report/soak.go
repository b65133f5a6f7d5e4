package report

import (
	"cmp"
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/service"
	"github.com/theseusd/theseus/model/service/outage"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/report/view"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The soak lasts from the end of the rollout to its completion. Every member runs the new version, and a
// rollback is still possible. The elapsed time is recorded, so that a new leader continues from it (S7).

// SoaksUntil returns, for display, when the soak ends if no leader fails.
func SoaksUntil(up *model.Upgrade) string {
	at := cmp.Or(up.SoakedAt, up.Since)
	return stampAfter(at, up.Options.Soak-up.Soaked)
}

// soakWait describes the wait of a soaking upgrade.
func soakWait(p ledger.Picture, run *model.Upgrade) *view.WaitingFor {
	up, choose := service.ShownPass(run), kind.ChoicesOf(run)
	back, then := "until then it can be rolled back to "+service.Origin(run), "it completes, and cannot be rolled back any more"
	if why := cmp.Or(BoundText(p, run), outage.Irreversible(run, p.Members)); why != "" {
		back, then = "it cannot be rolled back: "+why, "it completes"
	}
	return &view.WaitingFor{
		Subject: fmt.Sprintf("the end of the soak of %s: %s", timetext.Span(up.Options.Soak), back),
		Since:   up.Since, Until: SoaksUntil(up), Then: then,
		Options: []choice{spec.Wait, choose.Complete, choose.Rollback},
	}
}

// CompletesNext reports whether the leader is about to complete an upgrade because nothing blocks it.
func CompletesNext(p ledger.Picture, up *model.Upgrade) bool {
	up = service.ShownPass(up)
	return up.Phase == model.PhaseFinished && !up.Completed && !rollout.Soaking(up) && up.Turn == nil && up.Paused == nil && up.Rollback == "" &&
		!up.Options.Hold && up.Options.Mode != model.ModeBackground && Behind(p, up) == "" && len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0
}

// stampAfter returns the time that lies d after a stored timestamp, or "" if that is missing.
func stampAfter(stamp string, d time.Duration) string {
	t := timetext.Stored(stamp)
	if t.IsZero() {
		return ""
	}
	return stampOf(t.Add(d))
}
