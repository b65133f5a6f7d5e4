package api

import (
	"math"
	"net/http"
	"slices"
	"strings"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store"
	"github.com/theseusd/theseus/store/fsm"
)

// listPiece caps the bytes of a list held in memory, plus one profile.
const listPiece = 1 << 20

// kindOfProfiles returns the fields that profiles can be filtered by.
func kindOfProfiles() rest.ListKind { return rest.ListKindOf[model.Profile]("profiles", "Name") }

// listProfiles returns the profiles that match the query. An unfiltered list is sent as stored.
func (a *API) listProfiles(h http.Header, r *http.Request) (int, any, error) {
	q, err := kindOfProfiles().Ask(r)
	if err != nil {
		return 0, nil, err
	}
	after, paged, err := rest.QueryValue(r, "after")
	switch {
	case err != nil:
		return 0, nil, err
	case paged && !q.Plain():
		return 0, nil, model.Problemf(model.Malformed, "after=%q: can be combined only with \"limit\": to page with other query parameters, use \"offset\" instead", after)
	case paged && !q.Page:
		return 0, nil, model.Problemf(model.Malformed, "after=%q: also requires the query parameter \"limit\", the number of profiles to return", after)
	case q.Page:
		// A page omits the tracking profile, which is not a record and cannot be changed.
		return (&profileList{records: a.Store, after: after, left: q.Limit}).answer(h, true)
	}
	l := &profileList{records: a.Store, left: math.MaxInt}
	tracking, err := a.Status.Profile()
	if err == nil {
		l.tracking = &tracking
	} else if model.KindOf(err) != model.NotFound {
		return 0, nil, err
	}
	if q.Plain() && q.Limit == math.MaxInt {
		return l.answer(h, false)
	}
	return q.Answer(h, &profileSource{list: l, api: a})
}

// profileList is a range of profiles as JSON, sorted by name. A list longer than one piece is read while it is sent,
// each piece in its own transaction.
type profileList struct {
	records  *store.Store
	after    string         // the name to start after
	left     int            // maximum number still to send
	tracking *model.Profile // the tracking profile, until it is merged into the list; may be nil
	written  int
	over     bool
}

func (l *profileList) answer(h http.Header, paged bool) (int, any, error) {
	first, err := l.piece()
	if err != nil {
		return 0, nil, err
	}
	count := l.written
	if !l.over {
		if count, err = l.count(); err != nil {
			return 0, nil, err
		}
	}
	if paged {
		rest.SetCount(h, count)
	} else {
		rest.SetCountOfAll(h, count, count)
	}
	if l.over {
		return http.StatusOK, rest.TaggedJSON(first), nil
	}
	return http.StatusOK, rest.Long{First: first, Next: l.piece}, nil
}

// count returns the length of the whole list. Call it after reading the first piece.
func (l *profileList) count() (n int, err error) {
	err = l.records.View(func(v *fsm.View) error {
		for range v.ProfileSizes(l.after) {
			n++
		}
		n = l.written + min(n, l.left)
		return nil
	})
	if l.tracking != nil {
		n++
	}
	return n, err
}

// piece returns the next part of the response, or none at the end.
func (l *profileList) piece() ([]byte, error) {
	if l.over {
		return nil, nil
	}
	some, err := l.next()
	return l.render(some), err
}

// next returns the next profiles.
func (l *profileList) next() (some []fsm.ProfileJSON, err error) {
	more := false
	err = l.records.View(func(v *fsm.View) (err error) {
		some, more, err = v.ProfilesAfter(l.after, l.left, listPiece)
		return err
	})
	if err != nil {
		return nil, err
	}
	if n := len(some); n > 0 {
		l.after, l.left = some[n-1].Name, l.left-n
	}
	if l.tracking != nil && (!more || l.tracking.Name < l.after) {
		tracking, err := fsm.ProfileForPeople(*l.tracking)
		if err != nil {
			return nil, err
		}
		some, l.tracking = append(some, tracking), nil
		slices.SortFunc(some, func(a, b fsm.ProfileJSON) int { return strings.Compare(a.Name, b.Name) })
	}
	l.over = !more
	return some, nil
}

func (l *profileList) render(some []fsm.ProfileJSON) (piece []byte) {
	if l.written == 0 {
		piece = append(piece, '[')
	}
	for _, p := range some {
		if l.written++; l.written > 1 {
			piece = append(piece, ',')
		}
		piece = append(piece, p.JSON...)
	}
	if l.over {
		piece = append(piece, "]\n"...)
	}
	return piece
}

// profileSource adapts the list to rest.ListSource, for filtered queries.
type profileSource struct {
	list *profileList
	api  *API
}

func (s *profileSource) Next() (items []rest.ListItem, err error) {
	if s.list.over {
		return nil, nil
	}
	some, err := s.list.next()
	for _, p := range some {
		items = append(items, rest.ListItem{Key: p.Name, JSON: p.JSON})
	}
	return items, err
}

func (s *profileSource) Item(name string) (item rest.ListItem, ok bool, err error) {
	p, err := s.api.profile(name)
	if model.KindOf(err) == model.NotFound {
		return item, false, nil
	}
	if err != nil {
		return item, false, err
	}
	raw, err := fsm.ProfileForPeople(p)
	return rest.ListItem{Key: name, JSON: raw.JSON}, true, err
}

func (s *profileSource) Names() (names []string, err error) {
	err = s.list.records.View(func(v *fsm.View) error {
		for name := range v.ProfileSizes("") {
			names = append(names, name)
		}
		return nil
	})
	if s.list.tracking != nil {
		names = append(names, s.list.tracking.Name)
		slices.Sort(names)
	}
	return names, err
}
