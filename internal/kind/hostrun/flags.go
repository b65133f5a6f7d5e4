package hostrun

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
)

// ScheduleFlags returns the flags of `theseus host patch` that give a schedule's options.
func ScheduleFlags(s model.PatchSchedule) string {
	o := cmp.Or(s.Options, &model.PatchOptions{})
	var flags []string
	for name, value := range map[string]string{
		"deadline": o.Deadline, "probation": o.Probation, "health-wait": o.HealthWait, "await": o.Await,
		"exclude": strings.Join(o.Exclude, ","), "ignore": strings.Join(o.Ignore, ","),
		"on": o.On, "parallel": o.Parallel, "apart": o.Apart, "first": o.First, "bake": o.Bake,
	} {
		if value != "" {
			flags = append(flags, "--"+name+" "+strings.ReplaceAll(value, " ", ""))
		}
	}
	for flag, set := range map[string]bool{
		"--security": s.Security, "--no-reboot": s.NoReboot, "--restart-others": s.RestartOthers,
		"--hold-after " + strconv.Itoa(o.HoldAfter): o.HoldAfter > 0, "--require-approval": o.RequireApproval,
	} {
		if set {
			flags = append(flags, flag)
		}
	}
	slices.Sort(flags)
	return strings.Join(flags, " ")
}
