package api

import (
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/confirm"
	"github.com/theseusd/theseus/store/fsm"
)

// confirmed binds a write to the state in its header, if it has one, and refuses it if the records have another.
func (a *API) confirmed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		values := r.Header.Values(confirm.Header)
		if len(values) == 0 {
			return next(h, r)
		}
		if len(values) > 1 {
			return 0, nil, model.Problemf(model.Malformed, "header %s: it is repeated: send one value", confirm.Header)
		}
		shown, err := confirm.Parse(values[0])
		if err != nil {
			return 0, nil, err
		}
		if err := a.compareShown(r, shown); err != nil {
			return 0, nil, err
		}
		return next(h, r.WithContext(confirm.With(r.Context(), shown)))
	}
}

// compareShown refuses a state that the records no longer have. The log judges it again, but a request may propose nothing.
func (a *API) compareShown(r *http.Request, shown confirm.State) error {
	if !shown.Kind.OnRecord() {
		return nil
	}
	if err := a.readIndex(r); err != nil { // another member may have shown it
		return err
	}
	now, err := fsm.Read(a.Store, func(v *fsm.View) (confirm.State, error) { return v.State(shown.Kind, shown.Name) })
	if err == nil && now != shown {
		return shown.Changed()
	}
	return err
}

// These types add the state to a record that a form can change.

type shownBlackout struct {
	model.BlackoutStatus
	Confirm string `json:"confirm"`
}

func showBlackouts(all []model.BlackoutStatus) []shownBlackout {
	shown := []shownBlackout{}
	for _, b := range all {
		shown = append(shown, shownBlackout{b, fsm.BlackoutState(b.Blackout).String()})
	}
	return shown
}

type shownSchedule struct {
	model.PatchScheduleStatus
	Confirm string `json:"confirm"`
}

func showSchedules(all []model.PatchScheduleStatus) []shownSchedule {
	shown := []shownSchedule{}
	for _, s := range all {
		shown = append(shown, shownSchedule{s, fsm.ScheduleState(s.PatchSchedule).String()})
	}
	return shown
}

type shownBackupSchedule struct {
	model.BackupScheduleStatus
	Confirm string `json:"confirm"`
}
