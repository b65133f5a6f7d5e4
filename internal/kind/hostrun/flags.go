package hostrun

import (
	"cmp"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/runoption"
	"github.com/theseusd/theseus/internal/runoption/optiontext"
	"github.com/theseusd/theseus/model"
)

// ScheduleFlags returns the flags of `theseus host patch` that give a schedule's options.
func ScheduleFlags(s model.PatchSchedule) string {
	flags := optiontext.OptionFlags(runoption.Of(cmp.Or(s.Options, &model.PatchOptions{})))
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
