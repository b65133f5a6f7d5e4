package attempt

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/internal/host/disk"
	"github.com/theseusd/theseus/internal/service/backups"
	"github.com/theseusd/theseus/internal/service/manifest"
	"github.com/theseusd/theseus/internal/service/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	. "github.com/theseusd/theseus/internal/testrig/hosttest"
	"github.com/theseusd/theseus/model"
)

func TestSupervise_BacksUpFirst(t *testing.T) {
	const dump = `test ! -e /dropped && echo rows >"$THESEUS_BACKUP/dump"`
	for name, c := range map[string]struct {
		backup, check string
		runs          bool
		failure       string
	}{
		"work to do":    {backup: dump, check: "test -e /dropped", runs: true},
		"nothing to do": {backup: dump, check: "true"},
		"backup fails":  {backup: "exit 3", check: "test -e /dropped", failure: "not run, because backup failed"},
	} {
		t.Run(name, func(t *testing.T) {
			fakehost.Run(t, func(h *fakehost.Host) {
				FakeAdoption(h)
				EditJSON(h, NewTree+".json", func(t *records.Tree) {
					t.Manifest.Commands[manifest.Backup] = c.backup
					t.Manifest.Migrations = []manifest.Migration{
						{Name: "drop", Phase: model.Contract, Run: ": >/dropped", Check: c.check, Deadline: time.Hour}}
				})
				o := order{Migration: "drop", Image: NewImage, Member: "n1", BackUp: true}
				end := Must(place{FakeApp}.supervise(h.Context(), o))
				made := Must(backups.ListBackups(FakeApp))
				fakehost.Equal(h, disk.Exists("/dropped"), c.runs)
				fakehost.Equal(h, len(made) == 1, c.runs)
				fakehost.Equal(h, end.NotRun, c.failure != "")
				if c.failure != "" {
					fakehost.Equal(h, strings.Contains(end.Failure.Reason, c.failure), true)
				}
				if c.runs {
					fakehost.Equal(h, made[0].Reason, model.BackupForContract)
					fakehost.Equal(h, strings.Contains(strings.Join(end.Lines, "\n"), made[0].Path), true)
				}
			})
		})
	}
}
