package instance

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/internal/os/unit"
	"github.com/theseusd/theseus/model/manifest"
)

// DryRun holds the results of a service's read-only commands.
type DryRun struct {
	Service, Unit, User string
	Settings            []string // a recipe's settings, each with its origin
	Answers             []Answer
	NotRun              []manifest.Command // the other commands
	Warnings            []string
	Clients             manifest.CheckList `json:",omitempty"` // the client checks that pass
	NotTried            []string           `json:",omitempty"` // notes about the others
}

// Answer is the result of one command.
type Answer struct {
	Command manifest.Command
	OK      bool
	Answer  string
	Seconds float64
}

// harmless are the commands that change nothing.
var harmless = []manifest.Command{manifest.Healthy, manifest.RunningVersion, manifest.Leader, manifest.Rank, manifest.Check, manifest.SafeToStop}

// TestService runs the harmless commands of a registered or an adopted service.
func TestService(ctx context.Context, root, member, name string) (DryRun, error) {
	s := records.Service{Root: disk.AbsoluteRoot(root), Name: name}
	v, err := s.View()
	if err != nil {
		return DryRun{}, err
	}
	return dryRun(ctx, s, v.Current.Manifest, v.RunAs, member, s.FilesOf(v.Current))
}

// TestManifest runs the harmless commands of a manifest. The commands use the installed files in place of a
// new version's files.
func TestManifest(ctx context.Context, root, member string, m manifest.Service) (DryRun, error) {
	s, runAs := records.Service{Root: disk.AbsoluteRoot(root), Name: m.Name}, cmp.Or(m.User, strconv.Itoa(os.Geteuid()))
	if m.Unit != "" {
		user, err := unit.Unit{Name: m.Unit, Timeout: time.Minute}.User(ctx)
		if err != nil {
			return DryRun{}, host.Refused("%s: %v", m.Name, err)
		}
		runAs = cmp.Or(m.User, user)
	}
	return dryRun(ctx, s, m, runAs, member, s.Root)
}

func dryRun(ctx context.Context, s records.Service, m manifest.Service, runAs, member, files string) (DryRun, error) {
	r, err := NewRunner(s, runAs, member)
	if err != nil {
		return DryRun{}, err
	}
	d := DryRun{Service: m.Name, Unit: m.Unit, User: r.user.Name, Settings: r.recipeSettings(ctx, m),
		Warnings: append(shell.EnvWarnings(s.EnvFile()), r.MissingPrograms(ctx, m, files)...)}
	d.Warnings = append(d.Warnings, r.DrainWarnings(ctx, m)...)
	if warning := s.UnknownNeeds(m); warning != "" {
		d.Warnings = append(d.Warnings, warning)
	}
	for _, c := range harmless {
		if m.Commands[c] == "" {
			continue
		}
		var env []string
		if c == manifest.Check {
			env = []string{"THESEUS_NEW=" + files}
		}
		began := time.Now()
		o := r.Run(ctx, m, c, env...)
		a := r.answer(ctx, m, c, o)
		if a.Seconds = time.Since(began).Seconds(); slices.Contains(Probes, c) && !o.TimedOut && a.Seconds > m.ProbeLimit().Seconds()/2 {
			d.Warnings = append(d.Warnings, fmt.Sprintf("%s takes over half of its time limit of %v: make the command quicker, or raise probe-timeout", c, m.ProbeLimit()))
		}
		if c == manifest.Check && a.OK && !d.Answers[0].OK && strings.HasPrefix(m.Commands[c], recipe.Call) {
			a.Answer = "yes, as far as the check can tell while the healthy command fails"
		}
		d.Answers = append(d.Answers, a)
	}
	d.addCluster(ctx, r, m)
	if d.Answers[0].OK {
		report := r.TryClients(ctx, m, manifest.CheckSelection{})
		d.Clients = report.Checks.With(manifest.CheckPassed)
		d.NotTried = report.Notes()
	}
	for c := range m.Commands {
		if !slices.Contains(harmless, c) && c != manifest.Cluster {
			d.NotRun = append(d.NotRun, c)
		}
	}
	slices.Sort(d.NotRun)
	if m.Unit != "" {
		now, err := records.UnitOf(m).State(ctx)
		if err != nil {
			return d, err
		}
		if healthy := &d.Answers[0]; !now.Active && healthy.OK {
			healthy.OK, healthy.Answer = false, now.Description+", although the command succeeds"
		}
	}
	return d, ctx.Err()
}

// addCluster adds the instance's cluster. The lack of an answer fails no run, so it is only a warning.
func (d *DryRun) addCluster(ctx context.Context, r Runner, m manifest.Service) {
	began := time.Now()
	switch name, err := r.askCluster(ctx, m); {
	case err != nil:
		d.Warnings = append(d.Warnings, fmt.Sprintf("%v; if %s has several clusters, set CLUSTER=name in each member's env file", err, m.Name))
	case name != "":
		d.Answers = append(d.Answers, Answer{Command: manifest.Cluster, OK: true, Answer: name, Seconds: time.Since(began).Seconds()})
	}
}

// answer interprets a command's outcome in the same way as an upgrade does.
func (r Runner) answer(ctx context.Context, m manifest.Service, c manifest.Command, o shell.Outcome) Answer {
	first, _, _ := strings.Cut(strings.TrimSpace(o.Stdout), "\n")
	first = strings.TrimSpace(first)
	shown := shell.Excerpt(r.show(ctx, m, first))
	_, notNumber := strconv.Atoi(first)
	switch {
	case c == manifest.Leader && o.Failure != "" && !o.NoAnswer:
		return Answer{Command: c, OK: true, Answer: strings.TrimSuffix("no: "+shell.Excerpt(o.Stderr), ": ")}
	case o.Failure != "":
		return Answer{Command: c, Answer: strings.TrimPrefix(o.Failure, string(c)+" ")}
	case c == manifest.RunningVersion && !IsVersion(first):
		return Answer{Command: c, Answer: fmt.Sprintf("prints %q: print only the version, such as 3.4.23, in the first line", shown)}
	case c == manifest.Rank && notNumber != nil:
		return Answer{Command: c, Answer: fmt.Sprintf("prints %q: print only an integer", shown)}
	case c == manifest.RunningVersion, c == manifest.Rank:
		return Answer{Command: c, OK: true, Answer: first}
	}
	return Answer{Command: c, OK: true, Answer: "yes"}
}

// recipeSettings returns the settings that a recipe's probe uses, or none for other manifests.
func (r Runner) recipeSettings(ctx context.Context, m manifest.Service) []string {
	call, ok := recipeCall(m)
	if !ok {
		return nil
	}
	m.Commands = map[manifest.Command]string{manifest.Healthy: call + " " + recipe.Settings}
	settings := r.show(ctx, m, r.Run(ctx, m, manifest.Healthy).Stdout)
	return strings.FieldsFunc(settings, func(c rune) bool { return c == '\n' })
}
