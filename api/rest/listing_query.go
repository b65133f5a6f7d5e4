package rest

import (
	"encoding/json"
	"math"
	"net/http"
	"slices"
	"strconv"

	"github.com/theseusd/theseus/model"
)

// ListQuery holds the filters, order and paging of a list request.
type ListQuery struct {
	Limit  int // math.MaxInt for no limit
	Offset int
	Page   bool // the query has a limit, but no offset, filter, sorting or omitted fields

	kind    ListKind
	filters []listFilter
	sort    string // the field to sort by; "" keeps the source's order
	reverse bool
	slim    slimming
}

// Ask parses r's query.
func (k ListKind) Ask(r *http.Request) (q ListQuery, err error) {
	q = ListQuery{kind: k}
	if q.Limit, err = count(r, "limit", "Limit cannot be negative", math.MaxInt); err != nil {
		return q, err
	}
	if q.Offset, err = count(r, "offset", "Offset cannot be negative", 0); err != nil {
		return q, err
	}
	if q.sort, _, err = QueryValue(r, "sort"); err != nil {
		return q, err
	}
	if q.sort != "" && k.fields[q.sort] == "" {
		return q, model.Problemf(model.Malformed, "sort=%q: expected one of %q", q.sort, k.names)
	}
	if q.reverse, err = QuerySwitch(r, "reverse"); err != nil {
		return q, err
	}
	if q.slim, err = slimmed(r); err != nil {
		return q, err
	}
	for name, values := range askedFields(r) {
		for _, input := range values {
			f, err := k.filterBy(name, input)
			if err != nil {
				return q, err
			}
			q.filters = append(q.filters, f)
		}
	}
	_, skips, err := QueryValue(r, "offset")
	q.Page = q.Plain() && q.Limit < math.MaxInt && !skips
	return q, err
}

// count parses a numeric parameter, with the error messages that Digital Rebar's clients expect.
func count(r *http.Request, name, negative string, fallback int) (int, error) {
	text, came, err := QueryValue(r, name)
	if !came || err != nil {
		return fallback, err
	}
	n, err := strconv.Atoi(text)
	if err != nil {
		return 0, model.Problemf(model.Malformed, "%s=%q: expected a number of at least 0", name, text)
	}
	if n < 0 {
		return 0, &Refusal{Status: http.StatusNotAcceptable, Message: negative}
	}
	return n, nil
}

// Filter returns a predicate that applies one field filter, in list syntax, to a single object.
func (k ListKind) Filter(name, input string) (fits func(raw []byte) bool, err error) {
	if k.fields[name] == "" && !(k.params && allHaveOperators([]string{input})) {
		return nil, model.Problemf(model.Malformed, "%s=%q: %s have no such field: expected one of %q", name, input, k.Name, k.names)
	}
	f, err := k.filterBy(name, input)
	return func(raw []byte) bool {
		var o object
		return json.Unmarshal(raw, &o) == nil && f.fits(k.value(o, name))
	}, err
}

// Plain reports whether q wants unmodified objects in source order. It may still ask for a page.
func (q ListQuery) Plain() bool {
	return len(q.filters) == 0 && q.sort == "" && !q.reverse && q.Offset == 0 && !q.slim.active()
}

func (q ListQuery) fits(o object) bool {
	return !slices.ContainsFunc(q.filters, func(f listFilter) bool { return !f.fits(q.kind.value(o, f.name)) })
}
