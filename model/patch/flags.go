package patch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
)

// ScheduleFlags returns the flags of `theseus host patch` that give a schedule's options.
func ScheduleFlags(s model.PatchSchedule) string {
	flags := spec.OptionFlags(option.Of(cmp.Or(s.Options, &model.PatchOptions{})))
	for flag, set := range map[string]bool{
		"--security": s.Security, "--no-reboot": s.NoReboot, "--restart-others": s.RestartOthers,
	} {
		if set {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return strings.Join(flags, " ")
}
