package fsm

import (
	"encoding/json"
	"errors"
	"maps"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// The settings have no bucket. A backup gathers them from other records, and a restore puts them back there.

// receiversLevel is the first protocol level with a setting that a backup can lack.
const receiversLevel = 6

// eachSetting visits the records of the kind export.Settings in the order of their keys.
func (v *View) eachSetting(do func(key, value []byte) error) error {
	if b, err := behaviourIn(v.tx); err != nil || !b.keepsSetUp {
		return err
	}
	all, err := v.settings()
	if err != nil {
		return err
	}
	for _, key := range slices.Sorted(maps.Keys(all)) {
		value, err := json.Marshal(all[key])
		if err != nil {
			return err
		}
		if err := do([]byte(key), value); err != nil {
			return err
		}
	}
	return nil
}

func (v *View) settings() (map[string]export.Setting, error) {
	estate, estateErr := v.estate()
	kept, keptErr := v.keptLabels()
	schedules, schedulesErr := v.PatchSchedules()
	beyond, beyondErr := v.beyondBackup()
	gaps, gapsErr := v.RestoreGaps()
	holds, holdsErr := v.Holds()
	if err := errors.Join(holdsErr, estateErr, keptErr, schedulesErr, beyondErr, gapsErr); err != nil {
		return nil, err
	}
	all := map[string]export.Setting{}
	add := func(s export.Setting) { all[s.Key()] = s }
	for _, one := range kept {
		add(export.Setting{Host: one.Host, Labels: one.Labels})
	}
	for id, labels := range estate.Labels {
		add(export.Setting{Host: estate.Members[id].Name, Labels: labels})
	}
	for _, s := range schedules {
		add(export.Setting{Schedule: &s.PatchSchedule, By: s.By})
	}
	for _, b := range holds.Blackouts {
		add(export.Setting{Blackout: &b.Blackout, By: b.By})
	}
	for _, s := range holds.Sources {
		add(export.Setting{Alerts: &s.AlertSource, By: s.By})
	}
	for _, gap := range slices.Concat(beyond, gaps) {
		add(export.Setting{Gap: &gap})
	}
	return all, nil
}

// restoreSettings adds the settings of the restore in progress to those that the new cluster has already.
func restoreSettings(e entry, from model.BackupHeader) error {
	v := NewView(e.tx)
	all, err := listPrefix[export.Setting](e.tx, bucketRestore, export.Record{Bucket: export.Settings}.Place())
	if err != nil {
		return err
	}
	present, err := v.beyondBackup()
	if err != nil {
		return err
	}
	var gaps []model.RestoreGap
	if from.Level >= receiversLevel && !behaviourAt(from.Level).keepsSetUp {
		gaps = append(gaps, model.RestoreGap{Kind: model.GapUnknown})
	}
	var labels []keptLabels
	for _, s := range all {
		if s.Gap != nil && !slices.Contains(present, *s.Gap) {
			gaps = append(gaps, *s.Gap)
		}
		if err := restoreHold(e, s); err != nil {
			return err
		}
		if len(s.Labels) > 0 {
			labels = append(labels, keptLabels{Host: s.Host, Labels: s.Labels})
		}
		if s.Schedule != nil && !e.has(scheduleKey(s.Schedule.Name)) {
			if err := schedulePatches(e, PatchSchedule{Schedule: s.Schedule, By: s.By}); err != nil {
				return err
			}
		}
	}
	if err := putList(e, keyGaps, gaps); err != nil {
		return err
	}
	if err := keepLabels(e, labels...); err != nil {
		return err
	}
	members, err := v.Members()
	for _, m := range members {
		if err := rejoin(e, m); err != nil {
			return err
		}
	}
	return err
}

// rejoin lets a member take the place of an earlier host with its name.
func rejoin(e entry, m model.Member) error {
	if err := claimLabels(e, m); err != nil {
		return err
	}
	return closeGap(e, model.GapHost, m.Name)
}
