package fsm

import (
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestWave_OnlyObserversWithinLimit(t *testing.T) {
	for _, one := range []struct {
		level int
		wave  string
		want  error
	}{
		{ServingLevel, "o1 o2", nil},
		{ServingLevel, "o1 voter", ErrConflict},
		{ServingLevel, "o1 o2 o3", ErrConflict},
		{ServingLevel - 1, "o1 o2", ErrConflict},
	} {
		c := atLevel(t, one.level)
		up := model.Upgrade{ID: "u1", Archive: model.Archive{Digest: "d1", Version: "1.1.0"}, Phase: model.PhaseRolling, Runs: 1}
		up.Options.More = map[string]string{model.OptionMaxUnavailable: "2"}
		for _, id := range []string{"voter", "o1", "o2", "o3"} {
			report := reported(id, "old")
			report.Member.Observer = id != "voter"
			c.must(OpMemberReport, report)
			up.Members = append(up.Members, model.Progress{ID: id, Step: model.StepWaiting})
		}
		c.must(OpStageAnnounce, StageAnnounce{Staging: model.Staging{ID: "u1", Archive: up.Archive}})
		c.must(OpStageCommit, StageCommit{ID: "u1", Upgrade: up})
		if err := c.do(OpTurnWave, TurnWave{ID: "u1", Run: 1, Wave: 1, Members: strings.Fields(one.wave)}); !errors.Is(err, one.want) {
			t.Errorf("level %d, %s: got %v, want %v", one.level, one.wave, err, one.want)
		}
	}
}
