package rest

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strconv"
)

// memoryList is a list held entirely in memory. Its keys are the objects' positions.
type memoryList struct {
	all  []json.RawMessage
	read bool
}

func (s *memoryList) Next() (items []ListItem, err error) {
	if s.read {
		return nil, nil
	}
	s.read = true
	for i, raw := range s.all {
		items = append(items, ListItem{Key: strconv.Itoa(i), JSON: raw})
	}
	return items, nil
}

func (s *memoryList) Item(key string) (ListItem, bool, error) {
	i, err := strconv.Atoi(key)
	return ListItem{Key: key, JSON: s.all[i]}, true, err
}

// Of adds filtering, sorting and paging to a handler that returns a whole list.
func (k ListKind) Of(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		q, err := k.Ask(r)
		if err != nil {
			return 0, nil, err
		}
		_, body, err := next(h, r)
		if err != nil {
			return 0, nil, err
		}
		raw, err := Rendered(body)
		if err != nil {
			return 0, nil, err
		}
		s := &memoryList{}
		if err := json.Unmarshal(raw, &s.all); err != nil {
			return 0, nil, fmt.Errorf("list %s: %w", k.Name, err)
		}
		return q.Answer(h, s)
	}
}
