package control

import (
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/lists"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/kind"
	"github.com/theseusd/theseus/model/target"
)

// Repeatable reports whether a run has failed, and was not rolled back.
func Repeatable(up *model.Upgrade) bool { return up.Status() == "failed" && up.Back == "" }

// RequestAgain returns the request that repeats a run with its options. body may replace the exclusions, and accept more findings.
func RequestAgain(up *model.Upgrade, body []byte) (StartRequest, error) {
	o, err := ParseStart(body, time.Now())
	if err != nil {
		return o, err
	}
	for _, name := range o.givenNames {
		if name != "exclude" && name != "ignore" {
			return o, model.Problemf(model.Malformed, "run option %s: a resumed run keeps its options, except for exclude and ignore", name)
		}
		if Repeatable(up) {
			continue
		}
		if name != "ignore" || len(o.Options.Ignore) == 0 {
			return o, model.Problemf(model.Conflict, "run option %s: it is only for the repetition of a failed run: leave it out", name)
		}
		if err := checkOnlyWaits(up, o.Options.Ignore); err != nil {
			return o, err
		}
	}
	// The alerts that fire now are accepted only if the request says so again.
	ignored := lists.Without(up.Options.Ignore, func(name string) bool { return name == model.IgnoreAlerts })
	ignored = slices.Concat(ignored, o.Options.Ignore)
	slices.Sort(ignored)
	o.Options = up.Options
	o.Options.Ignore = slices.Compact(ignored)
	o.Options.Force = false
	if up.Held != 0 {
		o.Options.HoldAfter = 0 // the operator has looked at the first hosts
	}
	o.givenNames = append(o.givenNames, "soak")
	return o, nil
}

// checkOnlyWaits refuses the findings that a working run cannot accept.
func checkOnlyWaits(up *model.Upgrade, ignore []string) error {
	waits := []string{model.IgnoreBlackout, model.IgnoreAlerts}
	if kind.Of(up).TakesHost {
		waits = append(waits, model.IgnoreNetwork, model.IgnoreLosses, model.IgnoreUndo)
	}
	for _, name := range ignore {
		switch {
		case name == model.IgnoreUnapproved:
			return model.Problemf(model.Conflict, "run option ignore: an open run cannot skip an approval: "+
				"see its list with `theseus run approve %s --dry-run`, and approve that", target.Short(up.ID))
		case !slices.Contains(waits, name):
			return model.Problemf(model.Conflict, "run option ignore: %s is only for the repetition of a failed run: leave it out; "+
				"a working run can ignore %s", name, strings.Join(waits, ", "))
		}
	}
	return nil
}
