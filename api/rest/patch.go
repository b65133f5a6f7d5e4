package rest

import (
	"bytes"
	"encoding/json"
	"errors"
	"net/http"
	"strconv"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/model"
)

const (
	// patchedLimit caps the size of a patched value in bytes, since each copy operation can double
	// it.
	patchedLimit = 1 << 20
	// patchedNestLimit is how deep a patch may nest a value: each operation may add nestLimit levels.
	patchedNestLimit = 2 * nestLimit
)

// Patch is a JSON patch (RFC 6902) if it is an array, or a merge patch (RFC 7396) if it is an
// object. Digital Rebar's clients send both as application/json.
type Patch []byte

// ReadPatch reads r's body as a Patch.
func ReadPatch(r *http.Request) (Patch, error) {
	patch, err := ReadBody(r)
	if err != nil {
		return nil, err
	}
	if err := checkJSON(patch); err != nil {
		return nil, model.Problemf(model.Malformed, "read the patch: expected JSON: %v", err)
	}
	return patch, nil
}

// Apply applies the patch to v and decodes the result into into.
func (patch Patch) Apply(v, into any) error {
	value, err := json.Marshal(v)
	if err != nil {
		return err
	}
	var doc any
	if err := strictjson.Known(value, &doc); err != nil {
		return err
	}
	if bytes.HasPrefix(bytes.TrimSpace(patch), []byte("[")) {
		doc, err = patch.operate(doc, max(patchedLimit, len(value)))
	} else {
		doc, err = patch.merge(doc)
	}
	if err != nil {
		return err
	}
	if value, err = json.Marshal(doc); err != nil {
		return err
	}
	if err := strictjson.Decode(value, into); err != nil {
		return model.Problemf(model.Malformed, "the patched object cannot be used: %v", err)
	}
	return nil
}

func (patch Patch) merge(doc any) (any, error) {
	var changes map[string]any
	err := strictjson.Decode(patch, &changes)
	if err == nil && changes == nil {
		err = errors.New("it is null")
	}
	if err != nil {
		return nil, model.Problemf(model.Malformed, "read the patch: expected an object, or a list of operations: %v", err)
	}
	return mergePatch(doc, changes), nil
}

// operate applies the operations in order. None may make doc larger than limit bytes.
func (patch Patch) operate(doc any, limit int) (any, error) {
	var all []patchOperation
	err := strictjson.Decode(patch, &all)
	if err != nil {
		return nil, model.Problemf(model.Malformed, "read the patch: %v", err)
	}
	for i, one := range all {
		switch doc, err = one.Apply(doc); {
		case errors.Is(err, errPatchTestFailed):
			var shown bytes.Buffer
			err := json.Indent(&shown, patch, "", "  ")
			return nil, errors.Join(err, &model.Problem{Kind: model.Conflict, Messages: []string{
				"Patch error at line " + strconv.Itoa(i) + ": Test op failed.", "Patch: " + shown.String()}})
		case err != nil:
			return nil, model.Problemf(model.Malformed, "Patch error at line %d: %v", i, err)
		case one["op"] == "test" || one["op"] == "remove":
			continue
		}
		switch value, err := json.Marshal(doc); {
		case err != nil:
			return nil, err
		case len(value) > limit:
			return nil, model.Problemf(model.TooLarge, "Patch error at line %d: the object would be larger than the limit of %d bytes", i, limit)
		case deeperThan(patchedNestLimit, value):
			return nil, model.Problemf(model.Malformed, "Patch error at line %d: the object would be nested deeper than the limit of %d", i, patchedNestLimit)
		}
	}
	return doc, nil
}
