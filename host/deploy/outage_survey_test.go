package deploy

import (
	"strings"
	"testing"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
)

func held() string { return strings.Join(hosttest.FakeApp.DataHold().Units(), " ") }

func TestOutage_UnitsThatRunItsCode(t *testing.T) {
	type testCase struct {
		command, dir, env, file string
		want                    bool
	}
	const python, wrapper = "/usr/bin/python3", "/usr/local/bin/nightly"
	fakehost.Each(t, map[string]testCase{
		"its program":          {command: hosttest.Program + " import", want: true},
		"its script":           {command: python + " " + hosttest.Library + "/main.py", want: true},
		"a link":               {command: "/bin/tool", file: "/bin/tool -> " + hosttest.Program, want: true},
		"its tree":             {command: hosttest.OldTree + hosttest.Program, want: true},
		"a bare name":          {command: "/bin/sh -c 'nice app import'", want: true},
		"a working directory":  {command: python + " -m main", dir: "!" + hosttest.Library, want: true},
		"a module":             {command: python + " -m app.main", dir: "/usr/lib", want: true},
		"cd":                   {command: "/bin/sh -c 'cd " + hosttest.Library + " && ./main.py'", want: true},
		"a search path":        {command: python + " -m main", env: "PYTHONPATH=/x:" + hosttest.Library, want: true},
		"a variable":           {command: "/bin/sh -c ${APP}/main.py", env: "APP=" + hosttest.Library, want: true},
		"an env file":          {command: python + " -m main", file: "/env=PYTHONPATH=" + hosttest.Library, want: true},
		"a wrapper":            {command: wrapper, file: wrapper + "*=#!/bin/sh\nD=" + hosttest.Library + "\nexec $D/main.py\n", want: true},
		"a first line":         {command: wrapper, file: wrapper + "*=#!" + hosttest.Program + "\n", want: true},
		"gunicorn":             {command: wrapper + " --chdir " + hosttest.Library, file: wrapper + "*=#!" + python + "\n", want: true},
		"a backup":             {command: "/bin/tar c " + hosttest.Library},
		"a backup script":      {command: "/bin/sh backup.sh " + hosttest.Library},
		"an exporter":          {command: "/bin/node_exporter --directory=" + hosttest.Library},
		"a user of its name":   {command: "/bin/sh -c 'pg_dump -U app app'", env: "PATH=/usr/bin"},
		"a comment":            {command: wrapper, file: wrapper + "*=#!/bin/sh\n# not " + hosttest.Program + "\n"},
		"a longer name":        {command: hosttest.Program + "armor", file: hosttest.Program + "armor*"},
		"an unused variable":   {command: python + " /other.py", env: "LOGS=" + hosttest.Library},
		"a variable in Python": {command: wrapper, file: wrapper + "*=#!" + python + "\napp = Flask()\n"},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.file)
		idleUnit(h, jobUnit, hosttest.ExecStart(strings.Fields(c.command)...), fakehost.Props{"WorkingDirectory": c.dir,
			"Environment": strings.Fields(c.env), "EnvironmentFiles": []fakehost.File{{Path: "/env", Optional: true}}})
		succeed(h, host.StepHold)
		fakehost.Equal(h, hosttest.FakeApp.DataHold().Has(jobUnit), c.want)
	})
}

func TestOutage_UnitsThatStopWithIt(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		on := func(dependency, name string) fakehost.Props { return fakehost.Props{dependency: []string{name}} }
		for _, dependency := range []string{"Requires", "Requisite", "BindsTo", "PartOf", "StopPropagatedFrom", "Wants"} {
			idleUnit(h, dependency+".service", on(dependency, hosttest.AppUnit))
		}
		idleUnit(h, "all.target", on("Requires", hosttest.AppUnit))
		idleUnit(h, "indirect.service", on("PartOf", "all.target"))
		idleUnit(h, "each@.service", on("Requires", hosttest.AppUnit))
		idleUnit(h, "each.socket", fakehost.Props{"Accept": true})
		idleUnit(h, "each@.timer", on("Triggers", "each@theseus-sample.service"))
		idleUnit(h, "theseus-migration-app.service", hosttest.ExecStart(hosttest.Program))
		succeed(h, host.StepHold)
		fakehost.Equal(h, held(), "BindsTo.service PartOf.service Requires.service Requisite.service "+
			"StopPropagatedFrom.service app.service each.socket each@.service each@.timer indirect.service")
	})
}

func TestOutage_ProcessesThatRunItsCode(t *testing.T) {
	type testCase struct {
		process       fakehost.Process
		held, finding string
	}
	const python, own, stray = "/usr/bin/python3", hosttest.AppUnit, "runs files of app, and no unit's stop would end it"
	fakehost.Each(t, map[string]testCase{
		"a worker":        {process: fakehost.Process{Unit: jobUnit, Exe: python, Cwd: hosttest.OldTree + hosttest.Library}, held: own + " " + jobUnit},
		"a runner's job":  {process: fakehost.Process{Unit: jobUnit, Exe: hosttest.OldTree + hosttest.Program, Session: 7}, finding: stray},
		"a cron job":      {process: fakehost.Process{Unit: "cron.service", Args: "sh -e " + hosttest.Program}, finding: "in cron.service"},
		"a login":         {process: fakehost.Process{Unit: "session-1.scope", Exe: python, Args: "python3 " + hosttest.Library + "/main.py"}, finding: stray},
		"a user's unit":   {process: fakehost.Process{Unit: "user@1.service/" + jobUnit, Exe: hosttest.OldTree + hosttest.Program}, finding: stray},
		"a login's shell": {process: fakehost.Process{Unit: "session-1.scope", Args: "sh -c " + hosttest.Program, Cwd: hosttest.OldTree + hosttest.Library}, held: own},
		"an editor":       {process: fakehost.Process{Unit: "session-1.scope", Exe: "/bin/vi", Args: "vi " + hosttest.Program}, held: own},
		"a container":     {process: fakehost.Process{Unit: jobUnit, Exe: hosttest.Program, Root: "/container"}, held: own},
		"a probe":         {process: fakehost.Process{Unit: jobUnit, Exe: hosttest.OldTree + hosttest.Program, Env: "THESEUS_SERVICE=app"}, held: own},
		"a migration":     {process: fakehost.Process{Unit: "theseus-migration-app.service", Exe: hosttest.NewTree + hosttest.Program}, held: own},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Unit(jobUnit)
		h.Process(c.process)
		hosttest.WantFindings(h, succeed(h, host.StepSurvey).Findings, c.finding)
		fakehost.Equal(h, held(), "")
		h.Says(take(h, host.StepHold).Failure, c.finding)
		fakehost.Equal(h, held(), c.held)
	})
}

func TestOutage_UnitOfAnotherService(t *testing.T) {
	fakehost.Run(t, func(h *fakehost.Host) {
		hosttest.FakeAdoption(h)
		hosttest.FakeRegistration(h, "web")
		h.Unit(hosttest.WebUnit, hosttest.ExecStart(hosttest.Program, "web"))
		const what = "would also stop web.service, which belongs to the service web"
		found := succeed(h, host.StepSurvey).Findings
		hosttest.WantFindings(h, found, what)
		fakehost.Equal(h, found[0].Name+" "+string(found[0].Severity), "outage hard")
		h.Says(take(h, host.StepHold).Failure, what)
		fakehost.Equal(h, held(), "")

		hosttest.WantFindings(h, take(h, host.StepSurvey, "app", "web").Findings)
		h.Says(take(h, host.StepHold, "app", "web").Failure, "")
		succeed(h, host.StepRecall) // the way back is never refused
	})
}

func TestOutage_UnitThatCannotComeBack(t *testing.T) {
	fakehost.Each(t, map[string]string{"Transient": "is transient", "RefuseManualStop": "RefuseManualStop=yes"},
		func(h *fakehost.Host, what string) {
			hosttest.FakeAdoption(h)
			_, setting, _ := strings.Cut(h.Name(), "/")
			h.Unit(jobUnit, hosttest.ExecStart(hosttest.Program), fakehost.Props{setting: true})
			hosttest.WantFindings(h, succeed(h, host.StepSurvey).Findings, "job.service..."+what)
		})
}

func TestOutage_CronJobs(t *testing.T) {
	type testCase struct{ file, finding string }
	fakehost.Each(t, map[string]testCase{
		"the system's": {"/etc/cron.d/a=*/5 * * * * www app import", "a cron job in /etc/cron.d/a"},
		"a user's":     {"/var/spool/cron/crontabs/www=@daily cd " + hosttest.Library + " && ./main.py", "crontabs/www"},
		"a script":     {"/etc/cron.daily/a*=#!/bin/sh\npython3 " + hosttest.Library + "/main.py", "/etc/cron.daily/a"},
		"a backup":     {"/etc/cron.d/a=0 * * * * app /bin/tar c " + hosttest.Library + "\n# @daily root " + hosttest.Program, ""},
	}, func(h *fakehost.Host, c testCase) {
		hosttest.FakeAdoption(h)
		h.Files(c.file)
		found := succeed(h, host.StepSurvey).Findings
		hosttest.WantFindings(h, found, c.finding)
		for _, f := range found {
			fakehost.Equal(h, f.Severity, model.Soft)
		}
		succeed(h, host.StepHold)
	})
}
