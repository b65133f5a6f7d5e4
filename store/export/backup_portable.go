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

// The CLI of release 1.7 verifies the backups that it downloads, and rejects unknown fields. So the newer fields of a
// history record are stored as JSON in an extra transcript line, and ReadBackup moves them back. Earlier releases did the
// same with all fields after protocol level 3.

// newerFields is the prefix of the extra transcript line. All other lines begin with a time.
const newerFields = "fields of a later release: "

// atLevel12 returns u without the fields that are newer than protocol level 12, or hold such ones.
func atLevel12(u model.Upgrade) model.Upgrade {
	u.StartedBy, u.Result, u.Kept = "", nil, nil
	u.Archive.Confirmed, u.Outage, u.Events = nil, nil, nil
	u.Stood, u.Standing = 0, false
	u.Archive.Return = false
	u.Members = slices.Clone(u.Members)
	for i := range u.Members {
		u.Members[i].Host = nil
	}
	return u
}

// foldNewer returns a history record in the form that release 1.7 reads. It leaves a record unchanged if it
// has no newer fields, or is invalid; ReadBackup refuses an invalid one.
func foldNewer(value json.RawMessage) (json.RawMessage, error) {
	var whole model.Upgrade
	if strictjson.Known(value, &whole) != nil {
		return value, nil
	}
	old := atLevel12(whole)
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

// withoutFailedOn returns a withheld version in the form that release 1.7 reads. Its reason names the host too.
func withoutFailedOn(value json.RawMessage) (json.RawMessage, error) {
	var w model.Withheld
	if strictjson.Known(value, &w) != nil || w.FailedOn == "" {
		return value, nil
	}
	w.FailedOn = ""
	return json.Marshal(w)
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
