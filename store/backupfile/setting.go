package backupfile

import (
	"errors"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Setting is a part of a cluster's set-up, from protocol level 10 on. It has a gap, a schedule, or a host with its labels.
type Setting struct {
	Gap *model.RestoreGap `json:"gap,omitempty"`

	Schedule *model.PatchSchedule `json:"schedule,omitempty"`
	By       string               `json:"by,omitempty"` // the user who has set the schedule

	Host   string       `json:"host,omitempty"` // its name, since its member has another ID after a restore
	Labels model.Labels `json:"labels,omitempty"`
}

// Key returns the key of the setting's record.
func (s Setting) Key() string {
	switch {
	case s.Gap != nil:
		return "gap/" + string(s.Gap.Kind) + "/" + s.Gap.Name
	case s.Schedule != nil:
		return "patch-schedule/" + s.Schedule.Name
	}
	return "labels/" + s.Host
}

// ReadSetting decodes a record of the kind Settings.
func ReadSetting(r Record) (s Setting, err error) {
	if err := strictjson.Known(r.Value, &s); err != nil {
		return s, err
	}
	if s.Key() != string(r.Key) {
		return s, errors.New("its value does not match its key")
	}
	return s, nil
}
