package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// gapIssues names the parts of the set-up that have been missing since a restore.
func gapIssues(v *fsm.View) (issues []string, err error) {
	gaps, err := v.RestoreGaps()
	names := map[model.GapKind][]string{}
	for _, gap := range gaps {
		names[gap.Kind] = append(names[gap.Kind], gap.Name)
	}
	add := func(kind model.GapKind, missing, remedy string) {
		if names[kind] != nil {
			issues = append(issues, "missing since the restore: "+missing+": "+remedy+", or accept that with `theseus backup dismiss`")
		}
	}
	const listed = 10
	add(model.GapReceiver, "the receivers of notifications ("+natural.List(names[model.GapReceiver], listed)+")", "use `theseus notify set`")
	add(model.GapAlerts, "the URLs of the alerts ("+natural.List(names[model.GapAlerts], listed)+")", "use `theseus alerts set`")
	add(model.GapHost, "hosts ("+natural.List(names[model.GapHost], listed)+")", "run `theseus setup --join` on them")
	add(model.GapBackupSchedule, "the backup schedule", "use `theseus backup schedule set`")
	add(model.GapKeyLists, "the lists of trusted keys", "install them again (docs/keys.md)")
	add(model.GapUnknown, "any labels, schedules, receivers and key lists, since the backup is older than release 1.5", "set them again")
	return issues, err
}

func (a *API) dismissGaps(_ http.Header, r *http.Request) (int, any, error) {
	return http.StatusOK, rest.Empty{}, a.access.Write(r, fsm.OpRestoreDismiss, fsm.RestoreDismiss{})
}
