package upgrader

import (
	"bytes"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/control"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/rollout/sample"
)

// stageMigrations stages a package with the given migration programs on every member.
func (c *fleet) stageMigrations(programs map[string]string) {
	c.t.Helper()
	dir := c.t.TempDir()
	a := model.Archive{Version: "1.1.0", Images: map[string]string{platform(): "sha256:new"}}
	extra := "migrations:\n"
	c.do(os.WriteFile(filepath.Join(dir, "theseusd"), []byte(release.StampText("theseusd", a.Version)), 0o755))
	for _, name := range []string{sample.Form, sample.Index} {
		if program, some := programs[name]; some {
			c.do(os.WriteFile(filepath.Join(dir, name), []byte(program), 0o755))
			sum := sha256.Sum256([]byte(program))
			a.Migrations = append(a.Migrations, model.Migration{Name: name, Phase: model.Migrate, Undo: true, Images: map[string]string{platform(): "sha256:" + hex.EncodeToString(sum[:])}})
			extra += "  - {name: " + name + ", phase: migrate, undo: true}\n"
		}
	}
	bins := map[string]string{platform(): dir}
	var archive bytes.Buffer
	c.do(staging.Build(&archive, staging.Recipe{Version: a.Version, Bins: bins, Extra: []byte(extra), Migrations: bins}))
	for _, id := range c.ids() {
		a.Digest, a.Size = c.storePackage(id, archive.Bytes())
	}
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "m", Archive: a}})
	c.done(fsm.OpStageCommit, fsm.StageCommit{ID: "m", Upgrade: model.Upgrade{ID: "m", Archive: a, Phase: model.PhaseStaged}})
}

// storePackage puts a package into a member's store.
func (c *fleet) storePackage(id string, archive []byte) (digest string, size int64) {
	c.t.Helper()
	spool, err := c.members[id].up.Store.Uploads().Spool()
	c.do(err)
	_, err = spool.Write(archive)
	c.do(err)
	digest, size, err = spool.Finish()
	c.do(err)
	c.do(spool.Keep())
	return digest, size
}

// migrationFindings returns the findings about the staged upgrade's migrations.
func (c *fleet) migrationFindings(o model.Options) []model.Finding {
	return c.members["n1"].up.Checker.Migrations(c.t.Context(), c.look("n1"), c.look("n1").Default(), o)
}

const estimatingScript = "#!/bin/sh\n[ $1 = estimate ] && [ \"$THESEUS_FROM-$THESEUS_TO\" = -1.1.0 ] && echo estimate 90000 900\n"

func TestEstimate_OnEveryVoter(t *testing.T) {
	const noProgram = "no program"
	for _, one := range []struct {
		name     string
		programs map[string]string
		severity model.Severity
		members  string
		want     string
	}{
		{"one", map[string]string{sample.Form: estimatingScript}, model.Advice, "", "item-form: 90000 items are to be migrated in 900 writes. In mode complete"},
		{"two", map[string]string{sample.Form: estimatingScript, sample.Index: estimatingScript}, model.Advice, "", "item-form, item-index: 180000 items are to be migrated in 1800 writes"},
		{"one has no estimate", map[string]string{sample.Form: estimatingScript, sample.Index: "#!/bin/sh\necho what? >&2\nexit 3\n"}, model.Advice, "", "could not be estimated: item-index on name-of-"},
		{"not executable", map[string]string{sample.Form: noProgram, sample.Index: estimatingScript}, model.Hard, "name-of-n1 name-of-n2", "the migration item-form cannot be run there: start it: "},
	} {
		t.Run(one.name, func(t *testing.T) {
			c := newFleet(t, "", "n1", "n2")
			c.stageMigrations(one.programs)
			var members []string
			for _, f := range c.migrationFindings(model.Options{}) {
				if f.Severity != one.severity || f.Name != "migrations" || !strings.Contains(f.What, one.want) {
					t.Errorf("found %+v", f)
				}
				members = append(members, f.Member)
			}
			slices.Sort(members)
			if got := strings.Join(members, " "); got != one.members {
				t.Errorf("findings for members %q", got)
			}
		})
	}
}

func TestStart_UnrunnableMigration(t *testing.T) {
	for program, refused := range map[string]bool{"no program": true, estimatingScript: false, "#!/bin/sh\nexit 3\n": false} {
		c := newFleet(t, "", "n1", "n2")
		c.stageMigrations(map[string]string{sample.Form: program})
		for _, id := range c.ids() { // no other findings
			c.members[id].answers["/upgrade/preflight"] = func(context.Context, json.RawMessage) (any, error) {
				return control.PreflightAnswer{Heard: time.Now(), Said: time.Now()}, nil
			}
		}
		_, err := c.tryStart("n1", c.look("n1"), model.Options{})
		if is := err != nil && strings.Contains(err.Error(), "name-of-n2: the migration item-form cannot be run there"); is != refused || (err != nil) != refused {
			t.Errorf("%q: %v", program, err)
		}
	}
}

// fakeEstimate makes a member return fixed estimates.
func (c *fleet) fakeEstimate(id string, e ...control.Estimate) {
	c.members[id].answers["/upgrade/estimate"] = func(context.Context, json.RawMessage) (any, error) { return e, nil }
}

func TestEstimate_ReportsWhyMissing(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	c.stageMigrations(map[string]string{sample.Form: estimatingScript})
	late := control.Estimate{Name: sample.Form, Error: "it was not done within 20s"}
	c.fakeEstimate("n1", late)
	c.fakeEstimate("n2", late)
	found := c.migrationFindings(model.Options{})
	if len(found) != 1 || found[0].Severity != model.Advice || !strings.HasSuffix(found[0].What, ": it was not done within 20s") {
		t.Errorf("found %+v", found)
	}
	c.members["n1"].down, c.members["n2"].down = true, true
	if found := c.migrationFindings(model.Options{}); len(found) != 1 || !strings.Contains(found[0].What, "item-form: no member that may run it has answered") {
		t.Errorf("with all members down, found %+v", found)
	}
}

func TestEstimate_Timeout(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.stageMigrations(map[string]string{sample.Form: "#!/bin/sh\nexec sleep 600\n", sample.Index: estimatingScript})
	u := c.members["n1"].up
	question, err := json.Marshal(control.EstimateQuestion{Question: ledger.Ask(u.Store, c.look("n1").Default()), Within: 50 * time.Millisecond})
	c.do(err)
	answer, err := c.members["n1"].answers["/upgrade/estimate"](t.Context(), question)
	c.do(err)
	all := answer.([]control.Estimate)
	if len(all) != 2 || all[0].Error == "" || all[0].Unfit || all[1].Error != "earlier migrations used up the time limit" {
		t.Errorf("answered %+v", all)
	}
}

func TestEstimate_NoMigrations(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.members["n1"].answers["/upgrade/estimate"] = func(context.Context, json.RawMessage) (any, error) {
		t.Error("an estimate was requested")
		return []control.Estimate{}, nil
	}
	if found := c.migrationFindings(model.Options{}); len(found) > 0 {
		t.Errorf("found %+v", found)
	}
}
