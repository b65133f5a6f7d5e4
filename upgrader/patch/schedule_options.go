package patch

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// scheduledRun returns the patch that a schedule starts. Its options pass through the parser of a start request.
func scheduledRun(schedule model.PatchSchedule) (model.HostRun, control.StartRequest, error) {
	order := model.HostRun{Patch: true, Security: schedule.Security, RestartOthers: schedule.RestartOthers, Reboot: model.RebootIfNeeded}
	if schedule.NoReboot {
		order.Reboot = model.RebootNever
	}
	body, _ := json.Marshal(cmp.Or(schedule.Options, &model.PatchOptions{})) // cannot fail for this type
	o, err := control.ParseStart(body, time.Now())
	o.Options.Window = schedule.Window
	o.Unattended = true
	return order, o, err
}

var scheduleName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,62}$`)

// checkScheduled refuses options that a start would refuse. It ignores the state of the hosts, which may
// change before the window opens.
func checkScheduled(p ledger.Picture, schedule model.PatchSchedule) error {
	if schedule.Name != "" && !scheduleName.MatchString(schedule.Name) {
		return model.Problemf(model.Malformed, "%.70q cannot name a schedule: use 1 to 63 ASCII letters, digits, - and _", schedule.Name)
	}
	order, o, err := scheduledRun(schedule)
	if err != nil {
		return err
	}
	up := &model.Upgrade{Phase: model.PhaseStaged, Archive: model.Archive{Hosts: &order}}
	up.Members = rollout.HostRows(up, p.Members, nil, ledger.Stamp())
	options, found := control.CheckAgainstRecords(p, up, nil, o)
	if len(options.Exclude) == len(p.Members) {
		return model.Problemf(model.Refused, "run option exclude: no host is left to patch: exclude fewer, or use `theseus host schedule off`")
	}
	return preflight.Refuse(slices.DeleteFunc(found, func(f model.Finding) bool { return f.Name != preflight.Options }))
}

// skippedFirst returns advice if a patch without first hosts takes a host that a schedule patches only after its first ones.
func skippedFirst(p ledger.Picture, up *model.Upgrade, schedules []model.PatchScheduleStatus) (found []model.Finding) {
	if order := up.Archive.Hosts; !order.Patch || order.Undo || len(up.Options.First) > 0 {
		return nil
	}
	for _, s := range schedules {
		first, others := label.Scheduled(s.PatchSchedule, p.Members, p.Labels)
		follows := func(row model.Progress) bool { return slices.Contains(others, row.ID) }
		if len(first) > 0 && slices.ContainsFunc(up.Members, follows) {
			found = append(found, model.Finding{Name: preflight.Options, Severity: model.Advice,
				What:   strings.TrimSpace("the schedule "+s.Name) + " tries updates on " + s.Options.First + " first, and this patch does not",
				Remedy: "unless it is urgent, add --first and --bake"})
		}
	}
	return found
}
