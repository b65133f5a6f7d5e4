package api

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	eventWordLimit   = 256     // bytes of a type, an action or a key
	eventObjectLimit = 4 << 10 // bytes; small because events are stored for a while
)

// postEvent publishes a client's own event to all subscribers. The server sets its principal and time.
func (a *API) postEvent(_ http.Header, r *http.Request) (int, any, error) {
	var e struct {
		model.Event
		Object json.RawMessage
	}
	if err := rest.ReadLoose(r, &e); err != nil {
		return 0, nil, err
	}
	if err := a.checkPost(e.Event, e.Object); err != nil {
		return 0, nil, err
	}
	return http.StatusNoContent, nil, a.access.Write(r, fsm.OpEventPost, fsm.EventPost{Type: e.Type, Action: e.Action, Key: e.Key, Object: e.Object})
}

// checkPost refuses an event that no filter could select, or that could be mistaken for an event that the
// cluster itself emits.
func (a *API) checkPost(e model.Event, object json.RawMessage) error {
	refuse := func(format string, args ...any) error {
		return model.Problemf(model.Refused, format, args...).About("events", e.Key)
	}
	for name, word := range map[string]string{"Type": e.Type, "Action": e.Action} {
		if word == "" || len(word) > eventWordLimit || strings.ContainsAny(word, ".,*= \t\r\n") {
			return refuse("%s %q: expected a word without spaces or any of . , * =", name, word)
		}
	}
	ours := slices.ContainsFunc(a.eventKinds, func(k eventKind) bool { return k.List.Name == e.Type })
	switch {
	case ours || e.Type == model.EventReset || e.Type == typeSocket:
		return refuse("Type %q: reserved for the cluster's own events: choose another type", e.Type)
	case len(e.Key) > eventWordLimit:
		return refuse("Key: it has %d bytes, but the limit is %d", len(e.Key), eventWordLimit)
	case len(object) > eventObjectLimit:
		return refuse("Object: it has %d bytes of JSON, but the limit is %d", len(object), eventObjectLimit)
	}
	return nil
}

// fillPosted fills e from a posted event, and returns its object.
func fillPosted(e *model.Event, detail json.RawMessage) json.RawMessage {
	var p fsm.EventPost
	if json.Unmarshal(detail, &p) != nil {
		return nil
	}
	e.Type, e.Action, e.Key = p.Type, p.Action, p.Key
	return p.Object
}
