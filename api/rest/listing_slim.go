package rest

import (
	"encoding/json"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/model"
)

// slimming says which fields to omit. Omitted fields are sent empty, since clients distinguish null from {}.
type slimming struct {
	without []string // Params, Meta
	only    []string // the params to keep; nil keeps all
}

func slimmed(r *http.Request) (s slimming, err error) {
	s.without, s.only = QueryList(r, "slim"), QueryList(r, "params")
	for _, field := range s.without {
		if field != "Params" && field != "Meta" {
			return s, model.Problemf(model.Malformed, "slim: %q is unknown: expected Params, Meta or both", field)
		}
	}
	return s, nil
}

func (s slimming) active() bool { return len(s.without)+len(s.only) > 0 }

// of returns the object with the omitted fields emptied. It sets the object's Partial field, if there is one.
func (s slimming) of(raw []byte) ([]byte, error) {
	var o object
	if !s.active() {
		return raw, nil
	}
	if err := json.Unmarshal(raw, &o); err != nil {
		return nil, err
	}
	for _, field := range s.without {
		if o[field] != nil {
			o[field] = json.RawMessage("{}")
		}
	}
	if len(s.only) > 0 && o["Params"] != nil {
		var params object
		if err := json.Unmarshal(o["Params"], &params); err != nil {
			return nil, err
		}
		for name := range params {
			if !slices.Contains(s.only, name) {
				delete(params, name)
			}
		}
		left, err := json.Marshal(params)
		if err != nil {
			return nil, err
		}
		o["Params"] = left
	}
	if o["Partial"] != nil {
		o["Partial"] = json.RawMessage("true")
	}
	return json.Marshal(o)
}

// Slim wraps a handler for one object, and omits fields if the client asks for that.
func Slim(next Handler) Handler {
	return func(h http.Header, r *http.Request) (int, any, error) {
		s, err := slimmed(r)
		if err != nil {
			return 0, nil, err
		}
		status, body, err := next(h, r)
		if err != nil || !s.active() {
			return status, body, err
		}
		raw, err := Rendered(body)
		if err != nil {
			return 0, nil, err
		}
		if raw, err = s.of(raw); err != nil {
			return 0, nil, err
		}
		return status, TaggedJSON(append(raw, '\n')), nil
	}
}
