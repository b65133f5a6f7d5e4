package deploy

import (
	"cmp"
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/service"
)

// addSurvey adds to an inspection the other units that stop and start with the service, and the hazards of
// its unit.
func addSurvey(ctx context.Context, s records.Service, in *host.Inspection, survey unit.Survey) {
	for _, c := range survey.Companions {
		in.Companions = append(in.Companions, c.Name)
	}
	for _, h := range survey.Hazards {
		severity := model.Hard
		if h.Possible {
			severity = model.Soft
		}
		in.Add(service.FindingUnit, severity, h.What, h.Remedy)
	}
	others, _ := records.ServicesBelow(s.Root) // ignore the error: the caller has just read the same directory
	for _, other := range others {
		a, err := other.View()
		if err != nil || a.Unit == "" || len(in.Companions) == 0 {
			continue
		}
		now, _ := records.UnitOf(a.Current.Manifest).State(ctx) // resolves an alias; systemd has just answered the survey
		if slices.Contains(in.Companions, cmp.Or(now.Name, a.Unit)) {
			in.Add(service.FindingUnit, model.Soft, fmt.Sprintf("stopping it also stops the service %s, without that service's safe-to-stop, drain and hand-over", other.Name),
				"make "+a.Unit+" depend on it with Wants= only")
		}
	}
}

func inspectUnit(ctx context.Context, s records.Service, in *host.Inspection, current, next records.Tree) error {
	u := unit.Unit{Name: current.Manifest.Unit, Timeout: time.Minute}
	survey, err := u.Survey(ctx)
	if err != nil {
		return err
	}
	if addSurvey(ctx, s, in, survey); current.Registered {
		return nil
	}
	now, err := u.State(ctx)
	if err != nil {
		return err
	}
	const remedy = "correct its ExecStart= and restart it, or name the right unit in the manifest and adopt the service again; if the files that its processes use cannot be detected, set start and stop instead of unit"
	p := instance.NewProver(s, current)
	if _, unproven := instance.Proof(s, current, now); unproven != "" && now.Active {
		in.Add(service.FindingUnit, model.Hard, unproven, remedy)
	} else if why := p.StartsCopy(now); why != "" {
		in.Add(service.FindingUnit, model.Hard, why, "correct its ExecStart=")
	}
	addOtherUsers(p, in, now)
	return addLeftBehind(ctx, p, in, now.Processes, next)
}

// addLeftBehind finds code that the service has loaded, and that belongs to a Debian package of the next tree
// but is not adopted. That code would stay old after the upgrade, because the package is on hold in apt.
func addLeftBehind(ctx context.Context, p instance.Prover, in *host.Inspection, pids []int, next records.Tree) error {
	system, loaded := Distro{Root: p.Root}, map[string]bool{}
	if next.Baseline || !system.Dpkg() {
		return nil
	}
	for _, pid := range pids[:min(len(pids), 16)] {
		for _, u := range proc.Mappings(pid) {
			loaded[u.Path] = instance.Loadable.MatchString(u.Path) && !p.Adopted(u.Path)
		}
	}
	for _, own := range next.Debs.Own {
		files, err := system.Files(ctx, own)
		if err != nil {
			return err
		}
		// With a merged /usr, a package may list /usr/lib/x as /lib/x.
		files = slices.DeleteFunc(files, func(file string) bool { return !loaded[p.Root+file] && !loaded[p.Root+"/usr"+file] })
		if len(files) > 0 {
			in.Add(service.FindingUnit, model.Soft, fmt.Sprintf("it has loaded files of the package %s that are not adopted, and would stay on the old version: %s", own.Name, natural.List(files, 3)),
				"add those files or their directory to the manifest's files field, and adopt the service again")
		}
	}
	return nil
}

// addOtherUsers finds processes that run the service's files, and that a switch would not restart: those of
// another unit, and a second instance outside any unit. An operator's use of another adopted program is fine.
func addOtherUsers(p instance.Prover, in *host.Inspection, now unit.State) {
	var servers []string
	for _, pid := range now.Processes {
		if program := proc.Executable(pid); p.InCurrent(program) || p.InEarlier(program) {
			servers = append(servers, filepath.Base(program.Path))
		}
	}
	spared := append([]string{now.Name, "theseusd.service", "theseus-service-helper.service"}, in.Companions...)
	lasts := lasting()
	for _, pid := range proc.All() {
		other := unit.Of(pid)
		if slices.Contains(spared, other) || !disk.Exists(fmt.Sprintf("/proc/%d/root%s", pid, p.Trees)) { // a container has its own files
			continue
		}
		if other == "" {
			if program := proc.Executable(pid); slices.Contains(servers, filepath.Base(program.Path)) && (p.InCurrent(program) || p.InEarlier(program)) && proc.Variable(pid, "THESEUS_SERVICE") == "" && lasts(pid) {
				spared = append(spared, other)
				in.Add(service.FindingUnit, model.Soft, fmt.Sprintf("%s outside %s, and would stay on the old version", program, now.Name), "end that process")
			}
		} else if trace, _ := p.Trace(proc.Uses(pid)); trace.Path != "" && lasts(pid) {
			spared = append(spared, other)
			in.Add(service.FindingUnit, model.Soft, fmt.Sprintf("%s also runs its files (%s), and would stay on the old version", other, trace),
				"give that unit PartOf="+now.Name+", or restart it yourself afterwards")
			in.OnlyRolling = append(in.OnlyRolling, in.Findings[len(in.Findings)-1])
		}
	}
}

// lasting returns a function that reports whether a process still exists after a short wait. That filters out
// short-lived processes such as monitoring checks. Only its first call waits.
func lasting() func(pid int) bool {
	wait := sync.OnceFunc(func() { time.Sleep(time.Second) })
	return func(pid int) bool {
		wait()
		return proc.Executable(pid).Path != ""
	}
}
