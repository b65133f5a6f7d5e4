package attempt

import (
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/disk"
	"github.com/theseusd/theseus/host/hosttest"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/testrig/fakehost"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/manifest"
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
				hosttest.FakeAdoption(h)
				hosttest.EditJSON(h, hosttest.NewTree+".json", func(t *records.Tree) {
					t.Manifest.Commands[manifest.Backup] = c.backup
					t.Manifest.Migrations = []manifest.Migration{
						{Name: "drop", Phase: model.Contract, Run: ": >/dropped", Check: c.check, Deadline: time.Hour}}
				})
				o := order{Migration: "drop", Image: hosttest.NewImage, Member: "n1", BackUp: true}
				end := hosttest.Must(place{hosttest.FakeApp}.supervise(h.Context(), o))
				made := hosttest.Must(deploy.ListBackups(hosttest.FakeApp))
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
