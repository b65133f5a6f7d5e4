package target

import (
	"strings"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// wholeID matches the ID of a run: its time in milliseconds, a random part, and the number of a later start.
var wholeID = lazyregexp.New(`^([0-9a-f]{12})-[A-Z2-7]{26,}(-\d+)?$`)

// shortID matches what Short returns.
var shortID = lazyregexp.New(`^[0-9a-f]{12}(-\d+)?$`)

// Short returns the ID of a run as it is shown: without its random part. An ID of another form stays whole.
func Short(id string) string { return wholeID.ReplaceAllString(id, "$1$2") }

// Is reports whether name is id, or its short form.
func Is(name, id string) bool { return name == id || name == Short(id) }

// CheckUnique refuses a short ID that fits several runs, which have then begun in the same millisecond.
func CheckUnique(name string, runs []*model.Upgrade) error {
	var ids []string
	for _, up := range runs {
		if name == Short(up.ID) || name == Short(up.RunID()) {
			ids = append(ids, up.ID)
		}
	}
	if len(ids) > 1 {
		return model.Problemf(model.Conflict, "%d runs begin with %s, so give the whole ID of one: %s", len(ids), name, strings.Join(ids, ", "))
	}
	return nil
}
