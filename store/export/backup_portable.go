package export

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Every released reader rejects unknown fields, and the oldest knows only those of protocol level 3. So a
// history record is written with those fields only, and its newer fields are stored as JSON in an extra
// transcript line. Older readers see a valid record and keep that line on restore. Read moves the fields
// back.

// newerFields is the prefix of the extra transcript line. All other lines begin with a time.
const newerFields = "fields of a later release: "

// atLevel3 returns u without the fields that were added after protocol level 3.
func atLevel3(u model.Upgrade) model.Upgrade {
	u.Moved, u.Impact, u.ScheduleState, u.Wait.Unanswered = nil, nil, nil, false
	u.Soaked, u.SoakedAt, u.Asked, u.Wait.At = 0, "", "", ""
	u.Options.Soak, u.Options.Stall, u.Options.More = 0, 0, nil
	u.ScheduledTry, u.Bake = 0, nil
	u.Lost = nil
	u.StartedBy, u.Result, u.Kept = "", nil, nil
	u.Deferred, u.DataCheck, u.Outage = nil, nil, nil
	u.Options.NoOutage = false
	u.Withheld = nil
	u.Options.On, u.Options.First = nil, nil
	u.Options.Alerts = nil
	u.Events, u.Pass, u.NoReturn, u.Approved, u.ServiceBackups, u.Finalize = nil, "", nil, "", nil, nil
	a := u.Archive
	u.Archive = model.Archive{Digest: a.Digest, Size: a.Size, Version: a.Version, Images: a.Images, CLIs: a.CLIs, Rules: a.Rules}
	if a.Rules != nil {
		rules := *a.Rules
		rules.Migrations = nil
		u.Archive.Rules = &rules
	}
	if u.MoreTurns, u.Waves = nil, 0; u.Turn != nil {
		turn := *u.Turn
		turn.Wave, turn.ProbationAt = 0, 0
		u.Turn = &turn
	}
	if u.Paused != nil {
		u.Paused = &model.Pause{By: u.Paused.By, Since: u.Paused.Since}
	}
	u.Members = slices.Clone(u.Members)
	for i := range u.Members {
		u.Members[i].Service, u.Members[i].FromDeb, u.Members[i].Host, u.Members[i].Ranks = "", "", nil, nil
		u.Members[i].LeftUnhealthy, u.Members[i].Withdrawn = false, false
		u.Members[i].Waits, u.Members[i].Overdue = "", false
	}
	if u.Schedule != nil {
		s := *u.Schedule
		s.Options.Soak, s.Options.Stall, s.Options.More = 0, 0, nil
		s.Options.On, s.Options.First = nil, nil
		s.Options.Alerts, s.Options.NoOutage = nil, false
		u.Schedule = &s
	}
	u.Archive.Migrations = slices.Clone(a.Migrations)
	for i := range u.Archive.Migrations {
		m := &u.Archive.Migrations[i]
		m.Stall, m.Undo = 0, false
		m.Service, m.AtStart, m.UndoReadsBackup = "", false, false
	}
	return u
}

// foldNewer returns a history record in the form that every release reads. It leaves a record unchanged if it
// has no newer fields, or is invalid; ReadBackup refuses an invalid one.
func foldNewer(value json.RawMessage) (json.RawMessage, error) {
	var whole model.Upgrade
	if strictjson.Known(value, &whole) != nil {
		return value, nil
	}
	old := atLevel3(whole)
	newer, err := changedFields(old, whole)
	if err != nil || len(newer) == 0 {
		return value, err
	}
	if whole.Transcript == nil {
		newer["transcript"] = json.RawMessage("null") // without this, removing the extra line would turn null into []
	}
	line, err := json.Marshal(newer)
	if err != nil {
		return nil, err
	}
	old.Transcript = append(old.Transcript, newerFields+string(line))
	return json.Marshal(old)
}

// changedFields returns the top-level JSON fields of to that differ from those of from.
func changedFields(from, to model.Upgrade) (map[string]json.RawMessage, error) {
	var fields [2]map[string]json.RawMessage
	for i, u := range []model.Upgrade{from, to} {
		raw, err := json.Marshal(u)
		if err != nil {
			return nil, err
		}
		if err := json.Unmarshal(raw, &fields[i]); err != nil {
			return nil, err
		}
	}
	maps.DeleteFunc(fields[1], func(name string, value json.RawMessage) bool { return bytes.Equal(value, fields[0][name]) })
	return fields[1], nil
}

// unfoldNewer reverses foldNewer. If the line has unknown fields from a later release, the record is left
// unchanged, since only the line can hold them.
func unfoldNewer(value json.RawMessage) (json.RawMessage, error) {
	var u model.Upgrade
	if err := strictjson.Known(value, &u); err != nil {
		return nil, err
	}
	last := len(u.Transcript) - 1
	if last < 0 {
		return value, nil
	}
	line, folded := strings.CutPrefix(u.Transcript[last], newerFields)
	u.Transcript = u.Transcript[:last]
	if !folded || strictjson.Known([]byte(line), &u) != nil {
		return value, nil
	}
	return json.Marshal(u)
}
