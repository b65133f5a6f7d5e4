package report

import (
	"cmp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// flagsOf returns the options of a run that differ from their defaults, as sorted flags of the CLI. It omits those of selectionOf,
// and the soak, which the completion erases.
func flagsOf(o model.Options, members map[string]model.Member) (flags []string) {
	if o.Deadline == 0 { // the run is only staged
		return nil
	}
	span := func(d, usual time.Duration) string {
		if d == usual {
			return ""
		}
		return rollout.Span(d)
	}
	var window string
	if o.Window != "" {
		window = strconv.Quote(o.Window)
	}
	for name, value := range map[string]string{
		"await":           span(o.Await, 0),
		"deadline":        span(o.Deadline, rollout.DefaultDeadline),
		"exclude":         strings.Join(optionsOf(o, members).Exclude, ","),
		"health-wait":     o.More[model.OptionHealthWait],
		"hold-after":      strconv.Itoa(o.HoldAfter),
		"ignore":          strings.Join(o.Ignore, ","),
		"max-unavailable": o.More[model.OptionMaxUnavailable],
		"mode":            o.Mode,
		"on-failure":      o.OnFailure,
		"probation":       span(o.Probation, rollout.DefaultProbation),
		"stall":           span(cmp.Or(o.Stall, model.DefaultStall), model.DefaultStall),
		"throttle":        strconv.FormatInt(o.Throttle, 10),
		"window":          window,
	} {
		if value != "" && value != "0" {
			flags = append(flags, "--"+name+" "+value)
		}
	}
	for name, set := range map[string]bool{"force": o.Force, "hold": o.Hold, "no-backup": o.Backup == model.BackupNone} {
		if set {
			flags = append(flags, "--"+name)
		}
	}
	slices.Sort(flags)
	return flags
}
