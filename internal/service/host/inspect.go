package host

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/service/host/proc"
	"github.com/theseusd/theseus/internal/service/host/tree"
	"github.com/theseusd/theseus/internal/service/host/unit"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/pass"
	"github.com/theseusd/theseus/internal/service/recipes"
	"github.com/theseusd/theseus/model"
)

func (in *Inspection) add(name string, severity model.Severity, what, remedy string) {
	in.Findings = append(in.Findings, model.Finding{Name: name, Severity: severity, What: what, Remedy: remedy})
}

// Inspect implements Host.
func (l Local) Inspect(ctx context.Context, name, image string) (in Inspection, err error) {
	s := l.service(name)
	v, err := s.view()
	if err != nil {
		return in, err
	}
	next, err := s.reachable(v, image)
	if err != nil {
		return in, err
	}
	r, err := s.runner(v.RunAs, l.config.Member)
	if err != nil {
		return in, err
	}
	in.addRecipe(next.Manifest)
	s.addEnv(&in)
	if err := s.addDropped(&in, image); err != nil {
		return in, err
	}
	if v.Unit != "" {
		if err := s.inspectUnit(ctx, &in, v.current); err != nil {
			return in, err
		}
	}
	for _, missing := range r.missingPrograms(ctx, next.Manifest, s.treeDir(image)) {
		in.add(pass.FindingCommands, model.Soft, missing, "install it, or correct the manifest")
	}
	if why := r.compareProbes(ctx, v.current.Manifest, next.Manifest); why != "" {
		in.add(pass.FindingCommands, model.Soft, why, "correct the manifest, unless only the new version can answer it")
	}
	return in, nil
}

func (in *Inspection) addRecipe(m manifest.Service) {
	if flaw := recipes.Flaw(m); flaw != "" {
		in.add(pass.FindingRecipe, model.Hard, flaw, "")
	} else if lack := recipes.Lacks(m); lack != "" {
		in.add(pass.FindingRecipe, model.Advice, lack, "")
	}
}

// addSurvey adds the companions and the hazards of a unit.
func (s service) addSurvey(in *Inspection, survey unit.Survey) {
	for _, c := range survey.Companions {
		in.Companions = append(in.Companions, c.Name)
	}
	for _, h := range survey.Hazards {
		severity := model.Hard
		if h.Possible {
			severity = model.Soft
		}
		in.add(pass.FindingUnit, severity, h.What, h.Remedy)
	}
	others, _ := servicesBelow(s.root) // the caller has just read that directory
	for _, other := range others {
		if a, err := other.readAdoption(); err == nil && slices.Contains(in.Companions, a.Unit) {
			in.add(pass.FindingUnit, model.Soft, fmt.Sprintf("its stop also stops the adopted service %s, without that service's safe-to-stop, drain and hand-over", other.name),
				"make "+a.Unit+" depend on it with Wants= only")
		}
	}
}

func (s service) inspectUnit(ctx context.Context, in *Inspection, current treeRecord) error {
	u := unit.Unit{Name: current.Manifest.Unit, Timeout: time.Minute}
	survey, err := u.Survey(ctx)
	if err != nil {
		return err
	}
	s.addSurvey(in, survey)
	now, err := u.State(ctx)
	if err != nil {
		return err
	}
	const remedy = "correct its ExecStart= and restart it, or name the right unit in the manifest and adopt the service again; if its processes cannot show their files, give start and stop in place of unit"
	p := s.prover(current)
	if _, unproven := s.proof(current, now); unproven != "" && now.Active {
		in.add(pass.FindingUnit, model.Hard, unproven, remedy)
	} else if own := p.twin(now.Program); own != "" && !isScript(now.Program) {
		in.add(pass.FindingUnit, model.Hard, fmt.Sprintf("%s starts %s, which is another copy of %s", u.Name, now.Program, own), "correct its ExecStart=")
	}
	p.addStrangers(in, now)
	return nil
}

// addStrangers finds processes that run the service's files, and that a switch would not restart: those of
// another unit, and a second instance outside any. An operator's use of another adopted program is fine.
func (p prover) addStrangers(in *Inspection, now unit.State) {
	var servers []string
	for _, pid := range now.Processes {
		if program := proc.Executable(pid); p.current(program) || p.earlier(program) {
			servers = append(servers, filepath.Base(program.Path))
		}
	}
	spared := append([]string{now.Name, "theseusd.service", "theseus-service-helper.service"}, in.Companions...)
	for _, pid := range proc.All() {
		other := unit.Of(pid)
		if slices.Contains(spared, other) || !exists(fmt.Sprintf("/proc/%d/root%s", pid, p.trees)) { // a container has its own files
			continue
		}
		if other == "" {
			if program := proc.Executable(pid); slices.Contains(servers, filepath.Base(program.Path)) && (p.current(program) || p.earlier(program)) && proc.Variable(pid, "THESEUS_SERVICE") == "" {
				spared = append(spared, other)
				in.add(pass.FindingUnit, model.Soft, fmt.Sprintf("%s outside %s, and would stay on the old version", program, now.Name), "end that process")
			}
		} else if trace, _ := p.trace(proc.Uses(pid)); trace.Path != "" {
			spared = append(spared, other)
			in.add(pass.FindingUnit, model.Soft, fmt.Sprintf("%s also runs its files (%s), and would stay on the old version", other, trace),
				"give that unit PartOf="+now.Name+", or restart it yourself afterwards")
		}
	}
}

// isScript reports whether a program begins with #!. It may be a wrapper of the adopted one.
func isScript(program string) bool {
	f, err := os.Open(program)
	if err != nil {
		return false
	}
	defer f.Close()
	var magic [2]byte
	f.Read(magic[:])
	return string(magic[:]) == "#!"
}

// compareProbes runs the probes of the next manifest against the running instance, and returns
// how their answers differ from those of the current one.
func (r runner) compareProbes(ctx context.Context, current, next manifest.Service) (why string) {
	if !slices.ContainsFunc(probes, func(c manifest.Command) bool { return current.Commands[c] != next.Commands[c] }) {
		return ""
	}
	next.Version = current.Version // for THESEUS_VERSION
	for range next.Threshold() {   // an election may come between the two
		switch old, new := r.probe(ctx, current), r.probe(ctx, next); {
		case !old.Healthy:
			return ""
		case !new.Healthy:
			why = "the instance is healthy, but by the new manifest " + new.Reason
		case new.NoVersion != "":
			why = "by the new manifest " + new.NoVersion
		case old.Version != "" && !manifest.SameVersion(new.Version, old.Version):
			why = fmt.Sprintf("the instance runs %s, but the new manifest's running-version prints %q", old.Version, new.Version)
		case new.Leader != old.Leader && current.Commands[manifest.Leader] != "" && next.Commands[manifest.Leader] != "":
			why = fmt.Sprintf("the new manifest's command leader answers %t, and the current one %t", new.Leader, old.Leader)
		default:
			return ""
		}
		if ctx.Err() != nil {
			break
		}
	}
	return why
}

// Present implements Host. A service without a unit counts if all its files are installed.
func (l Local) Present(ctx context.Context, at Place) string {
	root := l.config.Root
	if at.Unit == "" || root != "" {
		if len(at.Paths) == 0 || slices.ContainsFunc(at.Paths, func(path string) bool { return !exists(root + path) }) {
			return ""
		}
		return "has " + strings.Join(at.Paths, ", ")
	}
	now, err := unit.Unit{Name: at.Unit, Timeout: systemdLimit}.State(ctx)
	if err != nil { // without a bus daemon only root can ask systemd
		wanted, _ := filepath.Glob("/etc/systemd/system/*.wants/" + at.Unit)
		now = unit.State{Active: exists("/run/systemd/units/invocation:" + at.Unit), Enabled: len(wanted) > 0}
	}
	switch {
	case now.Active:
		return "runs " + at.Unit
	case now.Enabled:
		return "has enabled " + at.Unit + ", which is not active,"
	}
	adopted := func(file string) bool {
		return slices.ContainsFunc(at.Paths, func(path string) bool { return tree.Within(file, path) })
	}
	if other, _ := unit.Starting(ctx, adopted); other != "" { // which fails as State has
		return "runs its files as " + other
	}
	return ""
}
