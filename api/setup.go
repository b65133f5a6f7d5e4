package api

import (
	"cmp"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/api/access"
	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/backup"
	"github.com/theseusd/theseus/upgrader/notify"
	"github.com/theseusd/theseus/upgrader/patch/estatefile"
)

func (a *API) routeSetup() {
	a.router.Get(rest.Root+"/estate", a.read(viewer, a.exportEstate).WithoutShape()) // hosts and labels are its keys
	a.router.Put(rest.Root+"/estate", a.patch(operator, a.applyEstate).Asks("dry-run", "prune"))
}

func (a *API) exportEstate(http.Header, *http.Request) (int, any, error) {
	s, err := a.Hosts.ExportSetup()
	if err != nil {
		return 0, nil, err
	}
	backups, err := fsm.Read(a.Store, (*fsm.View).ScheduledBackups)
	if err != nil {
		return 0, nil, err
	}
	s.Backups = backups.Schedule
	stored, err := fsm.Read(a.Store, storedReceivers)
	s.Receivers = []model.SetupReceiver{}
	for _, one := range stored {
		s.Receivers = append(s.Receivers, model.SetupReceiver{Name: one.Name, Events: one.Events, Signed: one.Secret != ""})
	}
	return http.StatusOK, s, err
}

func (a *API) applyEstate(_ http.Header, r *http.Request) (int, any, error) {
	dryRun, err := rest.QuerySwitch(r, "dry-run")
	if err != nil {
		return 0, nil, err
	}
	if dryRun {
		result, err := a.previewEstate(r)
		return http.StatusOK, result, err
	}
	result, err := a.writeEstate(r)
	a.metrics.Applied(len(result.Changes), err)
	return http.StatusOK, result, err
}

func (a *API) previewEstate(r *http.Request) (none model.SetupResult, err error) {
	plan, err := a.planEstate(r)
	if err != nil {
		return none, err
	}
	for _, step := range plan.Steps() {
		if step.Admin && !access.LoginOf(r).Role.Covers(admin) {
			plan.Warn(step.Section, step.Name, "only an admin may change it, so your apply would be refused")
		}
	}
	result := plan.Result()
	result.DryRun = true
	return result, nil
}

func (a *API) writeEstate(r *http.Request) (none model.SetupResult, err error) {
	plan, err := a.planEstate(r)
	if err != nil {
		return none, err
	}
	result := plan.Result()
	if len(result.Changes) == 0 {
		return result, nil
	}
	for _, step := range plan.Steps() {
		if !step.Admin {
			continue
		}
		if err := a.access.Require(r, admin, "change "+estatefile.Title(step.Section, step.Name)); err != nil {
			return none, err
		}
	}
	note := "began to apply an estate file: " + model.Counted(len(result.Changes), "change")
	if err := a.access.Note(r, model.AuditUpgrade, note); err != nil {
		return none, err
	}
	return result, plan.Write()
}

func (a *API) planEstate(r *http.Request) (*estatefile.Plan, error) {
	prune, err := rest.QuerySwitch(r, "prune")
	if err != nil {
		return nil, err
	}
	var want model.Setup
	if err := rest.ReadStrict(r, &want); err != nil {
		return nil, err
	}
	if estatefile.IsEmpty(want) {
		return nil, model.Problemf(model.Refused, "the body: %v", estatefile.ErrEmpty)
	}
	if hasSecrets(want) { // even a dry run would confirm a guess
		if err := a.access.Require(r, admin, "compare the secrets of receivers or alerts"); err != nil {
			return nil, err
		}
	}
	plan := &estatefile.Plan{Prune: prune}
	if err := a.planReceivers(r, plan, want.Receivers); err != nil {
		return nil, err
	}
	if err := a.planBackups(r, plan, want.Backups); err != nil {
		return nil, err
	}
	return plan, a.Hosts.PlanSetup(r.Context(), plan, want, rest.User(r))
}

func hasSecrets(s model.Setup) bool {
	return slices.ContainsFunc(s.Receivers, func(r model.SetupReceiver) bool { return r.URL+r.Secret != "" }) ||
		slices.ContainsFunc(s.Alerts, func(a model.SetupAlerts) bool { return a.URL+a.CA != "" })
}

func (a *API) planBackups(r *http.Request, plan *estatefile.Plan, want *model.BackupSchedule) error {
	stored, err := fsm.Read(a.Store, (*fsm.View).ScheduledBackups)
	if err != nil {
		return err
	}
	list := func(s *model.BackupSchedule) []model.BackupSchedule {
		if s == nil {
			return nil
		}
		return []model.BackupSchedule{*s}
	}
	return estatefile.Backups.Plan(plan, list(want), estatefile.Records[model.BackupSchedule]{
		Have:  list(stored.Schedule),
		Limit: 1,
		Check: func(old *model.BackupSchedule, s model.BackupSchedule) (model.BackupSchedule, error) {
			s.Keep = cmp.Or(s.Keep, backup.DefaultKeep)
			s, err := backup.NormalizeSchedule(s)
			if err != nil {
				return s, model.Problemf(model.Malformed, "%v", err)
			}
			if old != nil && timetext.InHours(old.Every) == timetext.InHours(s.Every) {
				s.Every = old.Every
			}
			return s, nil
		},
		Put: func(s model.BackupSchedule) error {
			return a.access.Write(r, fsm.OpBackupSchedule, fsm.BackupSchedule{Schedule: s, By: rest.User(r)})
		},
		Remove: func(model.BackupSchedule) error {
			return a.access.Write(r, fsm.OpBackupUnschedule, fsm.BackupUnschedule{})
		},
	})
}

// storedReceivers returns the receivers with their secrets.
func storedReceivers(v *fsm.View) (all []model.SetupReceiver, err error) {
	box, err := fsm.Past{View: v}.Outbox()
	for _, r := range box.Receivers {
		all = append(all, model.SetupReceiver{Name: r.Name, URL: r.URL, Secret: r.Secret, Events: r.Events})
	}
	return all, err
}

func (a *API) planReceivers(r *http.Request, plan *estatefile.Plan, want []model.SetupReceiver) error {
	have, err := fsm.Read(a.Store, storedReceivers)
	if err != nil {
		return err
	}
	keys := map[string]string{}
	for _, one := range have {
		keys[one.Name] = one.Secret
	}
	receiver := func(s model.SetupReceiver) model.Receiver {
		return model.Receiver{Name: s.Name, URL: s.URL, Secret: s.Secret, Events: s.Events}
	}
	return estatefile.Receivers.Plan(plan, want, estatefile.Records[model.SetupReceiver]{
		Have:  have,
		Limit: fsm.ReceiversMost,
		Check: func(old *model.SetupReceiver, s model.SetupReceiver) (model.SetupReceiver, error) {
			if old != nil {
				s.URL = cmp.Or(s.URL, old.URL)
			}
			if s.URL == "" {
				return s, estatefile.NoURL()
			}
			is, made, err := a.completeReceiver(receiver(s), keys[s.Name])
			if made != "" {
				plan.Warn(model.SectionReceivers, s.Name, "it gets a new key, which is not shown: give a secret-file if "+
					notify.ReceiverPlace(is)+" verifies signatures")
			}
			s.Secret = is.Secret
			return s, err
		},
		Put: func(s model.SetupReceiver) error { return a.writeReceiver(r, receiver(s), keys[s.Name]) },
		Remove: func(s model.SetupReceiver) error {
			return a.access.Write(r, fsm.OpReceiverDelete, fsm.ReceiverDelete{Name: s.Name})
		},
	})
}
