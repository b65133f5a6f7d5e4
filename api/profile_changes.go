package api

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"

	"github.com/theseusd/theseus/api/rest"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// changesRequest asks to change params of several profiles atomically.
type changesRequest struct {
	Changes []json.RawMessage
}

// changeRequest is a compare-and-set on one param. Without Was the param must not exist; without Now it is
// deleted.
type changeRequest struct {
	Profile string
	Key     string
	Was     json.RawMessage
	Now     json.RawMessage
}

// changeParams changes params if they have the values that the caller expects.
func (a *API) changeParams(_ http.Header, r *http.Request) (int, any, error) {
	changes, err := readChanges(r)
	if err != nil {
		return 0, nil, err
	}
	err = a.sizeLimiter.write(sizeFuncs(changes), func() error { return a.access.Write(r, fsm.OpParamsChange, changes) })
	if errors.Is(err, fsm.ErrNotFound) || errors.Is(err, fsm.ErrConflict) {
		err = a.explainConflict(changes)
	}
	return http.StatusOK, rest.Empty{}, err
}

// sizeFuncs returns, by profile, a function that computes its size after the changes.
func sizeFuncs(changes fsm.ParamsChange) map[string]sizeFunc {
	values := map[string]map[string]int{}
	for _, c := range changes.Changes {
		if values[c.Profile] == nil {
			values[c.Profile] = map[string]int{}
		}
		values[c.Profile][c.Key] = 0
		if c.Now != nil {
			values[c.Profile][c.Key] = encodedSize(c.Now)
		}
	}
	all := map[string]sizeFunc{}
	for name, some := range values {
		all[name] = sizeAfterChanges(some)
	}
	return all
}

func readChanges(r *http.Request) (all fsm.ParamsChange, err error) {
	var q changesRequest
	if err := rest.ReadStrict(r, &q); err != nil {
		return all, err
	}
	if len(q.Changes) == 0 {
		return all, model.Problemf(model.Malformed, `Changes: the list is empty: send {"Changes": [{"Profile": "p", "Key": "k", "Was": 1, "Now": 2}]}`)
	}
	for i, raw := range q.Changes {
		c, err := readChange(i, raw)
		if err != nil {
			return all, err
		}
		all.Changes = append(all.Changes, c)
	}
	return all, nil
}

func readChange(i int, raw []byte) (fsm.ParamChange, error) {
	var q changeRequest
	err := strictjson.Decode(raw, &q)
	c := fsm.ParamChange{Profile: q.Profile, Key: q.Key, Was: q.Was, Now: q.Now}
	switch {
	case err != nil:
		return c, model.Problemf(model.Malformed, "%s: %v", describeChange(i, c), err)
	case c.Profile == "":
		return c, model.Problemf(model.Malformed, "%s: Profile is missing", describeChange(i, c))
	case c.Key == "":
		return c, model.Problemf(model.Malformed, "%s: Key is missing", describeChange(i, c))
	}
	return c, checkWritable(c.Profile)
}

// describeChange identifies a change in an error message.
func describeChange(i int, c fsm.ParamChange) string {
	return fmt.Sprintf("Changes[%d] (Profile %q, Key %q)", i, c.Profile, c.Key)
}

// explainConflict returns an error that names the refused change, as far as the current records show it. It does not
// include values.
func (a *API) explainConflict(changes fsm.ParamsChange) error {
	i, err := fsm.Find(a.Store, (*fsm.View).Misfit, changes)
	c := changes.Changes[i]
	switch {
	case err == nil:
		return model.Problemf(model.Conflict, "another request changed the same params at the same time: nothing was changed, try again")
	case errors.Is(err, fsm.ErrNotFound):
		return model.Problemf(model.NotFound, "%s: there is no such profile: nothing was changed", describeChange(i, c)).About("profiles", c.Profile)
	case errors.Is(err, fsm.ErrConflict) && c.Was == nil:
		return model.Problemf(model.Conflict, "%s: the param exists already, so \"Was\" must be its current value: nothing was changed", describeChange(i, c)).About("profiles", c.Profile)
	case errors.Is(err, fsm.ErrConflict):
		return model.Problemf(model.Conflict, "%s: the param does not exist, or its current value differs from \"Was\": nothing was changed", describeChange(i, c)).About("profiles", c.Profile)
	}
	return err
}
