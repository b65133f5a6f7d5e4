package api

import (
	"bytes"
	"encoding/json"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/member/confirm"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// confirmed binds a write to the state in its header, if it has one, and refuses it if the records have another.
func (g *gate) confirmed(next rest.Handler) rest.Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		values := r.Header.Values(confirm.Header)
		if len(values) == 0 {
			return next(h, r)
		}
		if len(values) > 1 {
			return 0, nil, model.Problemf(model.Malformed, "header %s: it is repeated: send one value", confirm.Header)
		}
		shown, err := confirm.Parse(values[0])
		if err != nil {
			return 0, nil, err
		}
		if err := g.compare(r, shown); err != nil {
			return 0, nil, err
		}
		return next(h, r.WithContext(confirm.With(r.Context(), shown)))
	}
}

// compare refuses a state that the records no longer have. The log judges it again, but a request may propose nothing,
// and the log of an older protocol level cannot carry it.
func (g *gate) compare(r *http.Request, shown confirm.State) error {
	if !shown.Kind.OnRecord() {
		return nil
	}
	if err := g.readIndex(r); err != nil { // another member may have shown it
		return err
	}
	now, err := fsm.Read(g.store, func(v *fsm.View) (confirm.State, error) { return v.State(shown.Kind, shown.Name) })
	if err == nil && now != shown {
		return shown.Changed()
	}
	return err
}

// withState is a record that a form can change. Its JSON has the record's fields, and the state as the field confirm.
type withState[T any] struct {
	record T
	state  confirm.State
}

func (s withState[T]) MarshalJSON() ([]byte, error) {
	fields, err := json.Marshal(s.record)
	if err != nil {
		return nil, err
	}
	state, err := json.Marshal(s.state.String())
	return fmt.Appendf(bytes.TrimSuffix(fields, []byte("}")), `,"confirm":%s}`, state), err
}

// withStates adds the states to a list of records.
func withStates[T any](all []T, stateOf func(T) confirm.State) []withState[T] {
	shown := []withState[T]{}
	for _, record := range all {
		shown = append(shown, withState[T]{record, stateOf(record)})
	}
	return shown
}
