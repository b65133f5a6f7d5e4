package rest

import (
	"encoding/json"
	"net/http"
	"slices"
	"strconv"
)

// The code in listing*.go filters, sorts and pages the API's lists, and omits fields on request, using Digital
// Rebar's query syntax. A ListKind derives the available fields from the type of the objects.

// listPieceSize caps the bytes of a list held in memory, plus one object.
const listPieceSize = 1 << 20

// ListItem is an encoded object of a list.
type ListItem struct {
	Key  string
	JSON []byte
}

// ListSource provides the objects of a list.
type ListSource interface {
	// Next returns the next objects in order, or none at the end.
	Next() ([]ListItem, error)
	// Item returns an object's current state. ok is false if it was deleted.
	Item(key string) (item ListItem, ok bool, err error)
}

// namedSource is a ListSource whose keys are its objects' names, and which can list them without reading the objects.
type namedSource interface {
	ListSource
	Names() ([]string, error)
}

// SetCount sets the header with the number of objects in the response.
func SetCount(h http.Header, answered int) {
	h.Set("X-DRP-LIST-FILTER-COUNT", strconv.Itoa(answered))
}

// SetCountOfAll is like Count, and also sets the total.
func SetCountOfAll(h http.Header, answered, all int) {
	SetCount(h, answered)
	h.Set("X-DRP-LIST-TOTAL-COUNT", strconv.Itoa(all))
}

// foundItem is a matching object's sort value and name.
type foundItem struct {
	by  any
	key string
}

// Answer runs q on s. It scans the objects once to select them, and reads the selected ones again while it
// sends them.
func (q ListQuery) Answer(h http.Header, s ListSource) (int, any, error) {
	chosen, all, err := q.choose(s)
	if err != nil {
		return 0, nil, err
	}
	if q.sort != "" {
		slices.SortStableFunc(chosen, func(a, b foundItem) int { return order(a.by, b.by) })
	}
	if q.reverse {
		slices.Reverse(chosen)
	}
	chosen = chosen[min(q.Offset, len(chosen)):]
	chosen = chosen[:min(q.Limit, len(chosen))]
	SetCountOfAll(h, len(chosen), all)
	l := &listAnswer{query: q, source: s, left: chosen}
	first, err := l.next()
	if err != nil || l.over {
		return http.StatusOK, TaggedJSON(first), err
	}
	return http.StatusOK, Long{First: first, Next: l.next}, nil
}

func (q ListQuery) choose(s ListSource) (chosen []foundItem, all int, err error) {
	if n, is := s.(namedSource); is && q.byName() {
		names, err := n.Names()
		for _, name := range names {
			raw, _ := json.Marshal(name) // a string always encodes
			q.add(&chosen, name, object{q.kind.Key: raw})
		}
		return chosen, len(names), err
	}
	for {
		active, err := s.Next()
		if err != nil || len(active) == 0 {
			return chosen, all, err
		}
		all += len(active)
		for _, item := range active {
			o, err := q.read(item)
			if err != nil {
				return nil, 0, err
			}
			q.add(&chosen, item.Key, o)
		}
	}
}

// byName reports whether q needs only the objects' names.
func (q ListQuery) byName() bool {
	return (q.sort == "" || q.sort == q.kind.Key) && !slices.ContainsFunc(q.filters, func(f listFilter) bool { return f.name != q.kind.Key })
}

func (q ListQuery) add(chosen *[]foundItem, key string, o object) {
	if !q.fits(o) {
		return
	}
	one := foundItem{key: key}
	if q.sort != "" {
		one.by = q.kind.value(o, q.sort)
	}
	*chosen = append(*chosen, one)
}

// read decodes an object, if the query needs any of its fields.
func (q ListQuery) read(item ListItem) (o object, err error) {
	if len(q.filters) > 0 || q.sort != "" {
		err = json.Unmarshal(item.JSON, &o)
	}
	return o, err
}

// listAnswer is a list response being sent.
type listAnswer struct {
	query  ListQuery
	source ListSource
	left   []foundItem
	begun  bool
	active bool
	over   bool
}

// next returns the next piece of the list, or none at the end. It omits objects that have changed and no
// longer match.
func (l *listAnswer) next() (piece []byte, err error) {
	if l.over {
		return nil, nil
	}
	if !l.begun {
		l.begun, piece = true, append(piece, '[')
	}
	for len(l.left) > 0 && len(piece) < listPieceSize {
		item, there, err := l.source.Item(l.left[0].key)
		l.left = l.left[1:]
		if err != nil {
			return nil, err
		}
		if !there {
			continue
		}
		o, err := l.query.read(item)
		if err != nil {
			return nil, err
		}
		if !l.query.fits(o) {
			continue
		}
		if item.JSON, err = l.query.slim.of(item.JSON); err != nil {
			return nil, err
		}
		if l.active {
			piece = append(piece, ',')
		}
		l.active, piece = true, append(piece, item.JSON...)
	}
	if len(l.left) == 0 {
		l.over, piece = true, append(piece, "]\n"...)
	}
	return piece, nil
}
