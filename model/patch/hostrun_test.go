package patch

import (
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/spec"
)

var members = map[string]model.Member{"1": {Name: "n1"}, "2": {Name: "n2"}, "3": {Name: "n3"}}

func libc(version string) []model.PackageChange {
	return []model.PackageChange{{Name: "libc6", To: version}}
}

func TestResult_DescribesOutcomeOfHost(t *testing.T) {
	patch, security, held := model.HostRun{Patch: true}, model.HostRun{Patch: true, Security: true}, []string{"nginx"}
	for want, c := range map[string]struct {
		run  model.HostRun
		work model.HostWork
	}{
		"patched, rebooted":                               {patch, model.HostWork{Packages: libc("2"), Restart: []string{"db"}, Reboot: true}},
		"patched, restarted db, needs a reboot":           {patch, model.HostWork{Packages: libc("2"), Restart: []string{"db"}, NeedsReboot: "needs a reboot"}},
		"patched in part, updates of nginx were left out": {patch, model.HostWork{Packages: libc("2"), LeftOut: held}},
		"updates of nginx were left out":                  {patch, model.HostWork{LeftOut: held}},
		"no updates":                                      {patch, model.HostWork{}},
		"security updates installed":                      {security, model.HostWork{Packages: libc("2")}},
		"no security updates":                             {security, model.HostWork{}},
		"not rebooted":                                    {},
	} {
		if got := result(c.run, model.Options{}, c.work); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestFinished_GroupsHosts(t *testing.T) {
	rebooted := &model.HostWork{Reboot: true}
	up := &model.Upgrade{Archive: model.Archive{Hosts: &model.HostRun{}}, Options: model.Options{Exclude: []string{"2"}},
		Members: []model.Progress{{ID: "1", Host: rebooted}, {ID: "3", Host: rebooted}}}
	if got := Kind.Finished(up, members, nil); got != "n1, n3: rebooted; n2: left out" {
		t.Error(got)
	}
}

func TestDifferences_ListsUnequalPackageVersions(t *testing.T) {
	rows := []model.Progress{{ID: "1", Host: &model.HostWork{Packages: libc("2")}}, {ID: "2"}, {ID: "3", Host: &model.HostWork{Packages: libc("2")}}}
	if got := Differences(rows, members); got != "" {
		t.Errorf("equal versions: %s", got)
	}
	rows[2].Host.Packages = libc("3")
	if got := Differences(rows, members); got != "the hosts get different versions of libc6 (2 on n1, 3 on n3)" {
		t.Error(got)
	}
}

func TestDescribe_Work(t *testing.T) {
	for want, w := range map[string]model.HostWork{
		"nothing to do":            {},
		"1 package, restart of db": {Packages: libc("2"), Restart: []string{"db"}},
		"reboot":                   {Restart: []string{"db"}, Reboot: true},
	} {
		if got := Describe(w); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestStep_NamesStage(t *testing.T) {
	for stage, want := range map[model.HostStage]string{
		"":                   "is out of service",
		model.HostInstalling: "installs 1 package",
		model.HostRebooting:  "reboots",
		model.HostRestarting: "restarts db",
	} {
		row := model.Progress{Step: model.StepLeaving, Host: &model.HostWork{Stage: stage, Packages: libc("2"), Restart: []string{"db"}}}
		if got := Kind.Step(nil, row, spec.Unit{}); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
