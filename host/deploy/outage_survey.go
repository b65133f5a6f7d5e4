package deploy

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/instance"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/proc"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model"
)

// This file finds the units that an outage must hold, and the obstacles to it.

// survey is the state of a host before an outage.
type survey struct {
	members  unit.Members
	findings []model.Finding
}

func (sv *survey) add(severity model.Severity, what, remedy string) {
	f := model.Finding{Name: model.FindingOutage, Severity: severity, What: what, Remedy: remedy}
	sv.findings = append(sv.findings, f)
}

// refusal returns the first hard finding as an error.
func (sv survey) refusal(service string) error {
	for _, f := range sv.findings {
		if f.Severity == model.Hard {
			return fmt.Errorf("%s was not stopped, because %s: %s", service, f.What, f.Remedy)
		}
	}
	return nil
}

// surveyOutage changes nothing. siblings are the services of the package, which stop together.
func surveyOutage(ctx context.Context, s records.Service, v records.View, siblings []string) (sv survey, err error) {
	code := codeFinder{instance.NewProver(s, v.Current)}
	others, err := otherUnits(ctx, s)
	if err != nil {
		return sv, err
	}
	u := unit.Unit{Name: v.Unit, Timeout: time.Minute}
	clues := unit.Clues{Runs: code.unitRuns, Others: slices.Collect(maps.Keys(others))}
	if clues.Running, err = runningUnits(ctx, code); err != nil {
		return sv, err
	}
	var hazards []unit.Hazard
	if sv.members, hazards, err = s.DataHold().Members(ctx, u, clues); err != nil {
		return sv, fmt.Errorf("find the units of %s: %w", s.Name, err)
	}

	for _, name := range sv.members.Held {
		if other := others[name]; other != "" && !slices.Contains(siblings, other) {
			sv.add(model.Hard, fmt.Sprintf("the outage would also stop %s, which belongs to the service %s", name, other),
				fmt.Sprintf("ship both services in one package; or let %s depend on %s with Wants= only, "+
					"and run none of its files", name, v.Unit))
		}
	}
	for _, h := range hazards {
		sv.add(model.Hard, h.What, h.Remedy)
	}
	lasts := lasting()
	for _, pid := range strays(code, sv.members) {
		if lasts(pid) {
			sv.add(model.Hard, describeProcess(pid, "")+" runs files of "+s.Name+", and no unit's stop would end it",
				"wait for its end, or end it; run such programs in a systemd unit of their own")
		}
	}
	for _, file := range cronFiles(code) {
		sv.add(model.Soft, "a cron job in "+file+" runs files of "+s.Name+", and could write during the outage",
			"make it a systemd timer, which Theseus holds; or disable it for the upgrade")
	}
	return sv, nil
}

// otherUnits returns the host's other services by the real names of their units.
func otherUnits(ctx context.Context, s records.Service) (map[string]string, error) {
	all, err := records.ServicesBelow(s.Root)
	if err != nil {
		return nil, err
	}
	owners := map[string]string{}
	for _, other := range all {
		a, err := other.Permission()
		if other == s || err != nil || a.Unit == "" { // `service list` reports a service with damaged records
			continue
		}
		now, err := unit.Unit{Name: a.Unit, Timeout: time.Minute}.State(ctx)
		if err != nil {
			return nil, err
		}
		owners[cmp.Or(now.Name, a.Unit)] = other.Name
	}
	return owners, nil
}

// processes returns the processes that run the service's code, apart from the commands that Theseus runs.
func (f codeFinder) processes() (pids []int) {
	for _, pid := range proc.All() {
		if !f.processRuns(pid) || pid == os.Getpid() || proc.Variable(pid, "THESEUS_SERVICE") != "" {
			continue
		}
		sameFiles := disk.Exists(fmt.Sprintf("/proc/%d/root%s", pid, f.Trees)) // a container has its own
		if sameFiles && !unit.OfTheseus(unit.Of(pid)) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// runningUnits returns the system's units that run the service's code as a part of their own work. A daemon that starts
// logins or the jobs of others gives each a new session.
func runningUnits(ctx context.Context, code codeFinder) (names []string, err error) {
	sessions := map[string]uint64{} // of each unit's main process
	for _, pid := range code.processes() {
		name := unit.OfSystem(pid)
		if name == "" || unit.Exempt(name) || slices.Contains(names, name) {
			continue
		}
		if _, known := sessions[name]; !known {
			command, err := unit.Unit{Name: name, Timeout: time.Minute}.Command(ctx)
			if err != nil {
				return nil, err
			}
			sessions[name] = proc.Session(command.MainPID)
		}
		if sessions[name] == proc.Session(pid) {
			names = append(names, name)
		}
	}
	return names, nil
}

// strays returns the processes that run the service's code outside its units, as in a login or a cron job. Theseus
// cannot stop or hold those, but it waits for them.
func strays(code codeFinder, m unit.Members) (pids []int) {
	for _, pid := range code.processes() {
		if !m.Has(unit.OfSystem(pid)) {
			pids = append(pids, pid)
		}
	}
	return pids
}

// describeProcess names a process without its arguments, which may hold a secret.
func describeProcess(pid int, inUnit string) string {
	text := fmt.Sprintf("process %d (%s)", pid, proc.Name(pid))
	if inUnit = cmp.Or(inUnit, unit.Of(pid)); inUnit != "" {
		text += " in " + inUnit
	}
	return text
}

var (
	crontabs    = []string{"/etc/crontab", "/etc/cron.d/*", "/var/spool/cron/*", "/var/spool/cron/crontabs/*"}
	cronScripts = []string{"/etc/cron.hourly/*", "/etc/cron.daily/*", "/etc/cron.weekly/*", "/etc/cron.monthly/*"}
)

// cronFiles returns the files of cron that run the service's code.
func cronFiles(code codeFinder) (found []string) {
	for _, pattern := range slices.Concat(crontabs, cronScripts) {
		files, _ := filepath.Glob(pattern) // the pattern is valid
		for _, file := range files {
			text := file // a script's line
			if slices.Contains(crontabs, pattern) {
				text = cronCommands(disk.ReadText(file), strings.HasPrefix(file, "/etc/"))
			}
			if code.scriptRuns(text) {
				found = append(found, file)
			}
		}
	}
	return found
}

// cronCommands returns a crontab without its schedules. A line of the system's tables also names a user.
func cronCommands(table string, hasUser bool) string {
	var commands []string
	for line := range strings.Lines(withoutComments(table)) {
		words := strings.Fields(line)
		skip := 5
		if strings.HasPrefix(strings.TrimSpace(line), "@") {
			skip = 1
		}
		if hasUser {
			skip++
		}
		if len(words) > skip {
			words = words[skip:]
		}
		commands = append(commands, strings.Join(words, " "))
	}
	return strings.Join(commands, "\n")
}
