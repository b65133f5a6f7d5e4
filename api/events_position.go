package api

import (
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
)

// eventPosition is a client's position in the log: after some or all of an entry's changes.
type eventPosition struct {
	index uint64
	part  int // number of the entry's changes read; 0 means all
}

// String returns the ID of the event before the position. A log entry may have several events. The ID of its
// last event is just the entry's index, so resuming after that index skips the whole entry.
func (p eventPosition) String() string {
	id := strconv.FormatUint(p.index, 10)
	if p.part > 0 {
		id += "." + strconv.Itoa(p.part)
	}
	return id
}

// parsePosition parses the result of String. where names the input in errors.
func parsePosition(where, id string) (p eventPosition, err error) {
	index, part, several := strings.Cut(id, ".")
	if p.index, err = strconv.ParseUint(index, 10, 63); err == nil && several {
		p.part, err = strconv.Atoi(part)
	}
	if err != nil || several && (p.part < 1 || p.index < 1) || p.String() != id {
		return p, model.Problemf(model.Malformed, "%s %q: expected an event ID or a value of X-Theseus-Index, such as 1234", where, id)
	}
	return p, nil
}

// after returns the log index after which the client's unread changes begin.
func (p eventPosition) after() uint64 {
	if p.part > 0 {
		return p.index - 1
	}
	return p.index
}
