package self

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

func TestConvertTable_Decisions(t *testing.T) {
	for name, one := range map[string]struct {
		s    convertSituation
		want action
	}{
		"nothing is left":                     {convertSituation{leading: true, level: fsm.Level, uniform: true}, ""},
		"an earlier level":                    {convertSituation{leading: true, level: fsm.Level - 1, uniform: true}, raiseLevel},
		"an earlier level, another leads":     {convertSituation{level: fsm.Level - 1, uniform: true}, ""},
		"an earlier level, one is behind":     {convertSituation{leading: true, level: fsm.Level - 1}, ""},
		"records in an earlier form":          {convertSituation{leading: true, level: fsm.Level, left: 1}, makeJob},
		"the same, another leads":             {convertSituation{level: fsm.Level, left: 1}, ""},
		"the same, and a job is on record":    {convertSituation{leading: true, level: fsm.Level, left: 1, job: true}, ""},
		"both due: the level comes first":     {convertSituation{leading: true, level: fsm.Level - 1, uniform: true, left: 1}, raiseLevel},
		"a job is on record, and all is done": {convertSituation{leading: true, level: fsm.Level, job: true}, ""},
	} {
		if got := rollout.Decide(convertRows(), one.s); got != one.want {
			t.Errorf("%s: %q, want %q", name, got, one.want)
		}
	}
}

func TestUniform_TrueIfAllMembersRunThisBuild(t *testing.T) {
	c := &Converter{Node: &node.Node{Self: model.Member{Version: "1.1.0", Image: "sha256:amd"}}}
	brought := &model.Upgrade{Completed: true, Archive: model.Archive{Images: map[string]string{"linux/arm64": "sha256:arm"}}}
	member := func(image string) model.Member { return model.Member{Platform: "linux/arm64", Image: image} }
	for name, one := range map[string]struct {
		up    *model.Upgrade
		other string
		want  bool
	}{
		"the same image":                        {nil, "sha256:amd", true},
		"another image":                         {nil, "sha256:arm", false},
		"its platform's image":                  {brought, "sha256:arm", true},
		"its platform's image, not completed":   {&model.Upgrade{Archive: brought.Archive}, "sha256:arm", false},
		"neither, and an upgrade was completed": {brought, "sha256:old", false},
	} {
		p := ledger.Picture{Runs: sample.Runs(one.up), Members: map[string]model.Member{"n1": {Image: "sha256:amd"}, "n2": member(one.other)}}
		if got := c.uniform(p); got != one.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
