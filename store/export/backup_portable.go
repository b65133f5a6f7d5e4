package export

import (
	"encoding/json"
	"strings"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

// Releases up to 1.8 stored the newer fields of a history record as JSON in an extra transcript line, so that an older CLI
// could verify their backups. ReadBackup moves those fields back.

// newerFields is the prefix of the extra transcript line. All other lines begin with a time.
const newerFields = "fields of a later release: "

// unfoldNewer returns a history record with the fields of its extra line. If the line has unknown fields, the record is left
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
