package patch

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

func (c *cluster) planFile(text string, prune bool) (*estatefile.Plan, error) {
	c.t.Helper()
	file, err := estatefile.Parse([]byte(text), func(string) ([]byte, error) { return nil, fs.ErrNotExist })
	c.ok(err)
	plan := &estatefile.Plan{Prune: prune}
	return plan, c.PlanSetup(c.t.Context(), plan, file.Setup, "ann")
}

// applyFile checks the changes of a file, and returns its warnings.
func (c *cluster) applyFile(text string, prune bool, want string) string {
	c.t.Helper()
	plan, err := c.planFile(text, prune)
	c.ok(err)
	c.ok(plan.Write())
	var changes []string
	for _, step := range plan.Steps() {
		changes = append(changes, string(step.Action)+" "+estatefile.Title(step.Section, step.Name))
	}
	if got := strings.Join(changes, ", "); got != want {
		c.t.Errorf("changes: %q, want %q", got, want)
	}
	return strings.Join(plan.Result().Warnings, "\n")
}

func (c *cluster) exported() string {
	c.t.Helper()
	setup, err := c.ExportSetup()
	c.ok(err)
	text, err := estatefile.Format(setup)
	c.ok(err)
	return string(text)
}

const (
	labelsSection    = "labels: {n1: {env: staging}}\n"
	schedulesSection = "schedules: [{window: weekdays 2am-5am, first: env=staging, bake: 3 days}]\n"
)

func TestSetup_ExportToNewCluster(t *testing.T) {
	const file = schedulesSection + labelsSection + "withheld: [{package: db, version: 1.10, reason: bad}]"
	const changes = "add withheld/db=1.10, change labels/n1, add schedules"
	var exported string
	inCluster(t, fsm.Level, func(c *cluster) {
		c.applyFile(file, false, changes)
		c.applyFile(strings.Replace(file, "3 days", "72h", 1), true, "")
		c.ok(c.SetSchedule(t.Context(), model.PatchSchedule{Name: "zoneless", Window: "02:00-03:00"}, "bob"))
		exported = c.exported()
		c.applyFile(exported, true, "")
	})
	inCluster(t, fsm.Level, func(c *cluster) {
		c.applyFile(exported, false, changes+", add schedules/zoneless")
		if got := c.exported(); got != exported {
			t.Errorf("got\n%s\nwant\n%s", got, exported)
		}
		c.applyFile("labels: {}", false, "")
		c.applyFile("labels: {}", true, "remove schedules/zoneless, remove schedules, remove labels/n1, remove withheld/db=1.10")
		c.applyFile("labels: {}", true, "")
	})
}

func TestSetup_Mistakes(t *testing.T) {
	tooMany := "schedules:\n"
	for i := range scheduleLimit {
		tooMany += fmt.Sprintf("- {name: s%d, window: 2am-5am}\n", i)
	}
	inCluster(t, fsm.Level, func(c *cluster) {
		c.applyFile(labelsSection+schedulesSection, false, "change labels/n1, add schedules")
		before := c.exported()
		for file, want := range map[string]string{
			schedulesSection:                         "no host has env=staging", // the label would be pruned
			tooMany:                                  "limit of 32",
			"labels: {n1: {a: b}, nn2: {a: b}}":      "labels/nn2: there is no such host (did you mean n2?)",
			"withheld: [{package: bd, reason: bad}]": "withheld/bd: no host has the package",
		} {
			_, err := c.planFile(file, true)
			c.refused(err, model.Refused, want)
		}
		if got := c.exported(); got != before {
			t.Errorf("planning has written:\n%s", got)
		}
		if warnings := c.applyFile("labels: {n1: {env: test}}", false, "change labels/n1"); !strings.Contains(warnings, "env=staging") {
			t.Errorf("the schedule has lost its first host, and the warnings are %q", warnings)
		}
		c.applyFile(c.exported(), true, "")
	})
}

func TestSetup_MistakeHasLineOfKey(t *testing.T) {
	const schedule = "schedules:\n- window: 2am-5am\n  "
	inCluster(t, fsm.Level, func(c *cluster) {
		for text, want := range map[string]string{
			schedule + "require-approval: yes":           "line 3: schedules: require-approval: ",
			schedule + "first: n1\n  bake: 90d":          `line 4: schedules: bake: "90d" is not a time from 0s to 60 days`,
			schedule + "ignore: blakout":                 "line 3: schedules: ignore: ",
			schedule + "first: env=stagin":               "line 3: schedules: first: ",
			"blackouts:\n- name: a\n  until: 1999-12-01": "line 3: blackouts/a: until: its end, 1999-12-01,",
		} {
			file, err := estatefile.Parse([]byte(text), nil)
			c.ok(err)
			_, err = c.planFile(text, false)
			problem, is := errors.AsType[*model.Problem](err)
			if !is {
				t.Fatalf("%s: got %v", text, err)
			}
			if got := file.Locate(problem.Model, problem.Key, problem.Error()); !strings.HasPrefix(got, want) {
				t.Errorf("got %s, want %s", got, want)
			}
		}
	})
}

func TestSetup_PruneKeepsSuspects(t *testing.T) {
	entry := func(version, run string) model.Withheld {
		return model.Withheld{PackageVersion: model.PackageVersion{Package: "db", Version: version, Source: "dbs"}, Run: run}
	}
	inCluster(t, fsm.Level, func(c *cluster) {
		// A person withholds version 1 before its failure, and version 2 after it.
		c.applyFile("withheld: [{package: db, version: 1, reason: x}]", false, "add withheld/db=1")
		c.must(fsm.OpHostProof, fsm.HostProof{Member: "1", Withhold: []model.Withheld{entry("4", "")}})
		undo := &model.HostRun{Patch: true, Undo: true, UndoOf: "f"}
		run := model.Upgrade{ID: "r", Phase: model.PhaseStaged, Archive: model.Archive{Hosts: undo}}
		c.must(fsm.OpHostsStart, fsm.HostsStart{Upgrade: run, Withhold: []model.Withheld{entry("1", "f"), entry("2", "f"), entry("3", "f")}})
		if got := c.exported(); strings.Count(got, "package:") != 1 {
			t.Errorf("exported:\n%s", got)
		}
		c.applyFile("withheld: [{package: db, version: 2, reason: x}, {package: db, reason: x}]", false, "add withheld/db=2, add withheld/db")
		if warnings := c.applyFile("withheld: []", true, "remove withheld/db"); strings.Count(warnings, "not pruned") != 2 {
			t.Errorf("warnings: %s", warnings)
		}
		c.wantWithheld("[db=1 db=2 db=3 db=4]")
	})
}

func TestSetup_Blackouts(t *testing.T) {
	const ended = "blackouts: [{name: old, from: 1999-01-01, until: 1999-01-02}]"
	const open = "blackouts: [{name: new, until: 2099-01-01, on: env=staging}]"
	inCluster(t, fsm.Level, func(c *cluster) {
		_, err := c.planFile(ended, false)
		c.refused(err, model.Refused, "in the past")
		old := model.Blackout{Name: "old", From: "1999-01-01T00:00:00Z", Until: "1999-01-03T00:00:00Z"}
		c.must(fsm.OpBlackoutPut, fsm.BlackoutPut{Blackout: lease.Blackout{Blackout: old}})
		c.applyFile(ended, true, "")
		if got := c.exported(); !strings.Contains(got, "blackouts: []") {
			t.Errorf("exported:\n%s", got)
		}
		c.applyFile(labelsSection+open, true, "change labels/n1, add blackouts/new, remove blackouts/old")
		c.applyFile(labelsSection+open, true, "")
		c.applyFile(ended, false, "")
		_, err = c.planFile(open, true)
		c.refused(err, model.Refused, "blackouts/new: on: no host has env=staging")
	})
}

func TestSetup_EndedBlackoutsMakeRoom(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		var file string
		for i := range lease.BlackoutLimit {
			old := model.Blackout{Name: fmt.Sprint("old", i), From: "1999-01-01T00:00:00Z", Until: "1999-01-03T00:00:00Z"}
			c.must(fsm.OpBlackoutPut, fsm.BlackoutPut{Blackout: lease.Blackout{Blackout: old}})
			file += fmt.Sprintf("- {name: new%d, until: 2099-01-01}\n", i)
		}
		_, err := c.planFile("blackouts:\n"+file+"- {name: old1, until: 2099-01-01}", true)
		c.refused(err, model.Refused, "limit of 64")
		plan, err := c.planFile("blackouts:\n"+file, true)
		c.ok(err)
		c.ok(plan.Write())
		_, err = c.SetBlackout(t.Context(), model.Blackout{Name: "more", Until: "3d"}, "eve")
		c.refused(err, model.Refused, "the limit")
	})
}

func TestSetup_Alerts(t *testing.T) {
	inCluster(t, fsm.Level, func(c *cluster) {
		c.Prometheus = func(_ context.Context, _ model.AlertServer, query string) ([]string, error) {
			return nil, map[string]error{"wrong": ErrQuery, "slow": context.DeadlineExceeded}[query]
		}
		c.must(fsm.OpAlertsPut, fsm.AlertsPut{Source: lease.AlertSource{AlertSource: model.AlertSource{Name: "shop", Query: "up"}},
			Server: model.AlertServer{URL: "https://shop.invalid", CA: "a CA"}})
		withCA := c.exported()
		c.applyFile(withCA, true, "")
		c.applyFile("alerts: [{name: shop, query: up}]", false, "change alerts/shop")
		for file, want := range map[string]string{
			withCA:                                 "has no CA",
			"alerts: [{name: new, query: up}]":     "has no URL",
			"alerts: [{name: shop, query: wrong}]": ErrQuery.Error(),
		} {
			_, err := c.planFile(file, false)
			c.refused(err, model.Refused, want)
		}
		warnings := c.applyFile(labelsSection+"alerts: [{name: shop, query: slow, on: env=staging}]", false,
			"change labels/n1, change alerts/shop")
		if !strings.Contains(warnings, "while its alerts are unknown") {
			t.Errorf("warnings: %q", warnings)
		}
	})
}
