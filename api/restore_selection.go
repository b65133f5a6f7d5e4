package api

import (
	"cmp"
	"errors"
	"io"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	restoreReadLimit = 4 << 30 // bytes of a backup, as for a full restore
	// restoreBatchLimit caps the total size of the profiles in one restore, because they go into a single log
	// command.
	restoreBatchLimit = model.ProfileLimit
	// restoreHistoryLimit exceeds the number of upgrades that any backup holds.
	restoreHistoryLimit = 100
)

// restoreSelection holds some profiles of a verified backup.
type restoreSelection struct {
	contents model.BackupContents
	profiles []model.Profile // sorted by name
	history  []model.Upgrade
	record   model.MigrationRecord // the zero value if the backup has none
}

// readRestore verifies a whole backup, and keeps the named profiles.
func readRestore(backup io.Reader, names []string) (s restoreSelection, err error) {
	missing, size := map[string]bool{}, 0
	for _, name := range names {
		missing[name] = true
	}
	if missing[model.TrackingProfile] {
		return s, model.Problemf(model.Refused, "profile %s tracks the upgrade and cannot be restored", model.TrackingProfile)
	}
	s.contents, err = export.ReadBackup(io.LimitReader(backup, restoreReadLimit), func(_ model.BackupHeader, r export.Record) error {
		switch {
		case r.Bucket == export.History && len(s.history) < restoreHistoryLimit:
			s.history = append(s.history, model.Upgrade{})
			return strictjson.Known(r.Value, &s.history[len(s.history)-1])
		case r.Bucket == export.Migrations && string(r.Key) == export.MigrationsKey:
			return strictjson.Known(r.Value, &s.record)
		case r.Bucket == export.Profiles && missing[string(r.Key)]:
			delete(missing, string(r.Key))
			if size += len(r.Value); size > restoreBatchLimit && len(s.profiles) > 0 {
				return model.Problemf(model.TooLarge, "these profiles have more than %d bytes together: nothing was restored; restore fewer at a time", restoreBatchLimit)
			}
			var p model.Profile
			err := strictjson.Known(r.Value, &p)
			p.Fill()
			s.profiles = append(s.profiles, p)
			return err
		}
		return nil
	})
	if problem, is := errors.AsType[*model.Problem](err); is {
		return s, problem
	}
	if err != nil {
		return s, model.Problemf(model.Refused, "%v", err)
	}
	if len(missing) > 0 {
		var quoted []string
		for _, name := range slices.Sorted(maps.Keys(missing)) {
			quoted = append(quoted, strconv.Quote(name))
		}
		return s, model.Problemf(model.NotFound, "the backup of %s has no profile %s: nothing was restored; check the name, or choose another backup", s.contents.Header.Made, strings.Join(quoted, ", "))
	}
	return s, fsm.Released(s.contents.Header.Level)
}

// Plan returns what a restore would change in the records of v.
func (s restoreSelection) Plan(v *fsm.View) (plan model.ProfileRestore, err error) {
	plan.Backup = s.contents.Header
	var names []string
	for _, p := range s.profiles {
		names = append(names, p.Name)
		current, err := v.Profile(p.Name)
		if err != nil && !errors.Is(err, fsm.ErrNotFound) {
			return plan, err
		}
		current.Fill()
		change := compareProfiles(current, p)
		if err != nil {
			change.Action = "create"
		}
		plan.Profiles = append(plan.Profiles, change)
	}
	shown, err := v.ProfilesState(names)
	if err != nil {
		return plan, err
	}
	plan.Confirm = shown.String()
	here, err := migrationStateIn(v)
	if err == nil {
		plan.Mismatch = cmp.Or(here.mismatch(plan.Backup, s.history), here.recordMismatch(s.record))
	}
	return plan, err
}

// Command returns the body of the log command that restores the profiles.
func (s restoreSelection) Command(forced bool) fsm.ProfilesRestore {
	return fsm.ProfilesRestore{Profiles: s.profiles, Made: s.contents.Header.Made, SHA256: s.contents.SHA256, Forced: forced}
}

func compareProfiles(current, restored model.Profile) model.RestoredProfile {
	c := model.RestoredProfile{Name: restored.Name, Action: "replace"}
	for _, key := range slices.Sorted(maps.Keys(restored.Params)) {
		if value, has := current.Params[key]; !has {
			c.Added = append(c.Added, key)
		} else if !reflect.DeepEqual(value, restored.Params[key]) {
			c.Changed = append(c.Changed, key)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(current.Params)) {
		if _, has := restored.Params[key]; !has {
			c.Removed = append(c.Removed, key)
		}
	}
	from, to := reflect.ValueOf(current), reflect.ValueOf(restored)
	for i := range to.NumField() {
		name := to.Type().Field(i).Name
		if name != "Name" && name != "Params" && !reflect.DeepEqual(from.Field(i).Interface(), to.Field(i).Interface()) {
			c.Fields = append(c.Fields, name)
		}
	}
	if len(c.Added)+len(c.Changed)+len(c.Removed)+len(c.Fields) == 0 {
		c.Action = "unchanged"
	}
	return c
}
