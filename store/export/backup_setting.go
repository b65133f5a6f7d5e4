package export

import (
	"errors"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Setting is a part of a cluster's set-up, from protocol level 10 on. It has a gap, a schedule, or a host with its labels;
// from level 11 on, it may have a blackout or a source of alerts instead.
type Setting struct {
	Gap *model.RestoreGap `json:"gap,omitempty"`

	Schedule *model.PatchSchedule `json:"schedule,omitempty"`
	Blackout *model.Blackout      `json:"blackout,omitempty"`
	Alerts   *model.AlertSource   `json:"alerts,omitempty"`
	By       string               `json:"by,omitempty"` // the user who has set one of these

	Host   string       `json:"host,omitempty"` // its name, since its member has another ID after a restore
	Labels model.Labels `json:"labels,omitempty"`
}

// Key returns the key of the setting's record.
func (s Setting) Key() string {
	switch {
	case s.Gap != nil:
		return "gap/" + string(s.Gap.Kind) + "/" + s.Gap.Name
	case s.Blackout != nil:
		return "blackout/" + s.Blackout.Name
	case s.Alerts != nil:
		return "alerts/" + s.Alerts.Name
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
