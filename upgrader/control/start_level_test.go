package control

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
)

func TestOption_NeedsItsLevel(t *testing.T) {
	options := model.Options{More: map[string]string{model.OptionParallel: "2"}}
	needed := option.Named(model.OptionParallel).Level
	for level, refusals := range map[int]int{needed - 1: 1, needed: 0} {
		if found := aboveLevel(options, model.Cluster{Level: level}); len(found) != refusals {
			t.Errorf("level %d: %v", level, found)
		}
	}
}
