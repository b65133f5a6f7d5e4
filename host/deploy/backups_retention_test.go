package deploy

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/theseusd/theseus/model"
)

// history returns backups from lines of the form "PATH REASON VERSION TARGET", oldest first. Ten ordinary backups of
// the last version follow them.
func history(last string, lines ...string) (all []model.StoredBackup) {
	for i := range KeptBackups {
		lines = append(lines, fmt.Sprintf("recent%d upgrade %s %[2]s", i, last))
	}
	for i, line := range lines {
		words := strings.Fields(line)
		b := model.StoredBackup{Path: words[0], Time: time.Unix(int64(i), 0), Reason: model.BackupReason(words[1]),
			Version: words[2], Target: words[3]}
		switch b.Reason {
		case "one-way":
			b.Reason, b.OneWay = model.BackupForUpgrade, true
		case "earlier":
			b.Reason = ""
		}
		all = append(all, b)
	}
	return all
}

func TestSurplus(t *testing.T) {
	const first = "a outage 1.0 2.0"
	ordinary := history("1.0", "a upgrade 1.0 1.0", "b upgrade 1.0 1.0")
	for name, c := range map[string]struct {
		ClusterBackups
		want string
	}{
		"the last ten":       {ClusterBackups{Backups: ordinary}, "a b"},
		"a silent host":      {ClusterBackups{Backups: ordinary[:11], Unsettled: true}, "a"},
		"an open upgrade":    {ClusterBackups{Backups: ordinary, Needed: []string{"a"}}, "b"},
		"a shared directory": {ClusterBackups{Backups: slices.Concat(ordinary[:6], ordinary[:6])}, ""},
		"copies and those of 1.7": {
			ClusterBackups{Backups: history("1.0", "a earlier 1.0 1.0", "b rollback 1.0 1.0", "c upgrade 1.0 1.0")}, "c"},
		"copies do not count": {
			ClusterBackups{Backups: history("1.0", "a upgrade 1.0 1.0", "b rollback 1.0 1.0")[:11]}, ""},
		"a slow clock": {ClusterBackups{Backups: history("1.0", "a upgrade 1.1 1.2")}, ""},

		"an offline migration": {ClusterBackups{Backups: history("2.0", "expand upgrade 1.0 2.0", first)}, "expand"},
		"a later point":        {ClusterBackups{Backups: history("3.0", first, "b one-way 2.0 3.0")}, "a"},
		"an undone outage": {
			ClusterBackups{Backups: history("2.0", first, "b outage 2.0 3.0", "copy rollback 3.0 3.0")}, "b"},
		"a repeated outage": {ClusterBackups{Backups: history("2.0", "failed outage 1.0 2.0", first)}, "failed"},
		"a corrected package": {
			ClusterBackups{Backups: history("3.1", first, "b outage 2.0 3.0")}, "a"},
		"a point that may be undone": {
			ClusterBackups{Backups: history("3.0", first, "b outage 2.0 3.0"), Unsettled: true}, ""},
		"a point behind an open upgrade": {
			ClusterBackups{Backups: history("3.1", first, "b outage 2.0 3.0"), Unsettled: true}, "a"},
		"a host is left behind": {
			ClusterBackups{Backups: history("3.0", first, "b one-way 2.0 3.0"), Versions: []string{"2.0", "3.0"}}, ""},
		"a contract migration": {
			ClusterBackups{Backups: history("3.0", first, "failed contract 3.0 3.0", "b contract 3.0 3.0")}, "a"},
		"an owed contract migration": {
			ClusterBackups{Backups: history("3.0", first, "b contract 3.0 3.0"), Unsettled: true}, ""},
	} {
		if c.Versions == nil {
			c.Versions = []string{c.Backups[len(c.Backups)-1].Version}
		}
		var got []string
		for _, b := range slices.Backward(c.Surplus()) {
			got = append(got, b.Path)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
