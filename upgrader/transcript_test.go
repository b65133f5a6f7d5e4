package upgrader

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/release"
	"github.com/theseusd/theseus/staging"
	"github.com/theseusd/theseus/store/fsm"
)

func TestTranscript_SkippedMigrations(t *testing.T) {
	c := newFleet(t, "", "n1")
	c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: stagedID})
	a := model.Archive{Version: "1.1.5", Images: map[string]string{platform(): "sha256:new"}}
	dir, manifest := t.TempDir(), "migrations: [{name: tidy, phase: task}, {name: drop, phase: contract}, {name: move, phase: migrate}, {name: widen, phase: expand}]\n"
	for _, name := range []string{"theseusd", "widen", "move", "drop", "tidy"} {
		c.do(os.WriteFile(filepath.Join(dir, name), []byte(release.StampText(name, a.Version)), 0o755))
	}
	var archive bytes.Buffer
	bins := map[string]string{platform(): dir}
	c.do(staging.Build(&archive, staging.Recipe{Version: a.Version, Bins: bins, Migrations: bins, Extra: []byte(manifest)}))
	a.Digest, a.Size = c.storePackage("n1", archive.Bytes())
	for _, kept := range [][]model.Migration{{{Name: "tidy"}}, {{Name: "tidy"}, {Name: "drop"}, {Name: "move"}, {Name: "widen"}}} {
		a.Migrations = kept
		c.done(fsm.OpStageAnnounce, fsm.StageAnnounce{Staging: model.Staging{ID: "m", Archive: a}})
		c.commitStaging("m")
		got := slices.ContainsFunc(c.look("n1").Default().Transcript, func(line string) bool {
			return strings.Contains(line, "are skipped: widen (expand), move (migrate), drop (contract): ")
		})
		if got != (len(kept) == 1) {
			t.Errorf("with %d migrations on record: %q", len(kept), c.look("n1").Default().Transcript)
		}
		c.done(fsm.OpUpgradeClear, fsm.UpgradeRef{ID: "m"})
	}
}
