package patch

import (
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/run"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/patch"
)

func TestHostRows_OfflinePatchOfLevel8(t *testing.T) {
	work := model.HostWork{Packages: []model.PackageChange{{Name: "libssl3", From: "1", To: "2"}}, After: model.Boot{ID: "b"}}
	var out strings.Builder
	hostRows(&out, model.HostRun{Patch: true, Offline: true}, []hostRow{{name: "n1", work: &work}}, true, "")
	if !strings.Contains(out.String(), "unknown") {
		t.Errorf("the receipt claims to know whether this is a security update:\n%s", &out)
	}
}

// A flag that is added to `host patch` must reach the schedule too.
func TestPatchSchedule_KeepsEveryFlag(t *testing.T) {
	const flags = "--apart role --await 1m --bake 3h --deadline 2h --exclude n1,n2 --first n3 " +
		"--health-wait 1.5s --hold-after 1 --ignore quorum " +
		"--no-reboot --on env=a --parallel 25% --probation 0s --require-approval --restart-others --security"
	c := &cobra.Command{}
	orderOf, options := patchFlags(c.Flags()), run.HostFlags(c.Flags(), "patch")
	if err := c.ParseFlags(strings.Fields(flags)); err != nil {
		t.Fatal(err)
	}
	o, err := options(c)
	if got := patch.ScheduleFlags(patchSchedule("", orderOf(nil), o)); got != flags || err != nil {
		t.Errorf("got %s, %v", got, err)
	}
	scheduleCommand(&cli.App{}).Flags().VisitAll(func(f *pflag.Flag) {
		inMore := func(o option.Option) bool { return o.Flag == f.Name && o.SentInMore() } // these need no field
		if !c.Flags().Changed(f.Name) && f.Name != "name" && !slices.ContainsFunc(option.Table, inMore) {
			t.Errorf("--%s is not tested", f.Name)
		}
	})
}

func TestUndoCaveat(t *testing.T) {
	host := func(name string, undo *model.HostUndo) model.PlannedHost {
		return model.PlannedHost{Name: name, HostWork: model.HostWork{Packages: []model.PackageChange{{Name: "a"}, {Name: "b"}}, Undo: undo}}
	}
	except := func(names ...string) *model.HostUndo {
		return &model.HostUndo{Stays: []model.Staying{{Packages: names}}}
	}
	for want, hosts := range map[string][]model.PlannedHost{
		"":                                      {host("n1", except()), {Name: "idle"}},
		" It cannot be undone.":                 {host("n1", nil)},
		" It cannot be undone on n2, n10.":      {host("n1", except()), host("n10", nil), host("n2", except("a", "b"))},
		" It can be undone only in part on n1.": {host("n1", except("a"))},
	} {
		if got := undoCaveat(model.HostRun{Patch: true}, hosts); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestHostRows_OrderAndSteps(t *testing.T) {
	var out strings.Builder
	hostRows(&out, model.HostRun{}, []hostRow{{name: "n10"}, {name: "n2", step: "leaving", work: &model.HostWork{}}}, true, "")
	if before, _, _ := strings.Cut(out.String(), "n10"); !strings.Contains(before, "working") {
		t.Errorf("n2 is not first and working:\n%s", &out)
	}
}

func TestCountChanges_NewSecurityPackages(t *testing.T) {
	changes := []model.PackageChange{{Name: "linux-aws", From: "1", To: "2", Security: true},
		{Name: "linux-image-2-aws", To: "2", Security: true}, {Name: "libnew1", To: "1"}}
	if got := countChanges(model.HostRun{}, changes); got != "3 in all, 2 new, 2 security (1 of them new)" {
		t.Errorf("got %q", got)
	}
}
