package report

import (
	"fmt"
	"time"

	"github.com/theseusd/theseus/internal/kind"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The soak: between the end of the rollout and its completion every member runs the
// new version, and the whole rollout can still be rolled back. How much of it has
// passed is on record; a row of the machine adds to it, so that whoever leads next
// goes on from there (S7).

// SoaksUntil is when the soak ends if no leader fails, for people.
func SoaksUntil(up *model.Upgrade) string {
	at := up.SoakedAt
	if at == "" {
		at = up.Since
	}
	t, err := time.Parse(time.RFC3339Nano, at)
	if err != nil {
		return ""
	}
	return stampOf(t.Add(up.Options.Soak - up.Soaked))
}

// soakingFor is what an upgrade waits for while it soaks.
func soakingFor(p ledger.Picture) *WaitingFor {
	up, choose := pass.Shown(p.Upgrade), kind.Of(p.Upgrade).Choices
	back, then := "until then it can be rolled back to "+pass.Origin(p.Upgrade), "it completes, and cannot be rolled back any more"
	if why := BoundText(p); why != "" {
		back, then = "it cannot be rolled back: "+why, "it completes"
	}
	return &WaitingFor{
		What:  fmt.Sprintf("the end of the soak of %s: %s", rollout.Span(up.Options.Soak), back),
		Since: up.Since, Until: SoaksUntil(up), Then: then,
		Choices: []string{"wait", choose.Complete, choose.Rollback},
	}
}

// CompletesNext reports whether nothing stands between an upgrade and its completion:
// the leader completes it in a moment.
func CompletesNext(p ledger.Picture, up *model.Upgrade) bool {
	up = pass.Shown(up)
	return up.Phase == model.PhaseFinished && !up.Completed && !rollout.Soaking(up) && up.Turn == nil && up.Paused == nil && up.Rollback == "" &&
		!up.Options.Hold && up.Options.Mode != model.ModeBackground && Behind(p, up) == "" && len(rollout.Unfinished(up, model.Expand, model.Migrate)) == 0
}
