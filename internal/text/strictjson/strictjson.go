// Package strictjson decodes exactly one JSON value and rejects unknown fields. For external input
// it also rejects duplicate keys.
package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"strings"
)

// Decode decodes raw, which must hold exactly one value. Unknown fields and duplicate keys are errors.
func Decode(raw []byte, into any) error { return decode(raw, into, true) }

// DecodeLoose is like Decode, but ignores unknown fields.
func DecodeLoose(raw []byte, into any) error { return decode(raw, into, false) }

// DecodeVersion is like Decode for an object whose field "v" must equal version.
func DecodeVersion(raw []byte, version int, into any) error {
	var head struct {
		V int `json:"v"`
	}
	if err := json.Unmarshal(raw, &head); err != nil {
		return err
	}
	if head.V != version {
		return fmt.Errorf("it has version %d, this program reads version %d", head.V, version)
	}
	return Decode(raw, into)
}

func decode(raw []byte, into any, strict bool) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber() // keep numbers exactly as written
	if strict {
		d.DisallowUnknownFields()
	}
	if err := d.Decode(into); err != nil {
		if len(raw) > 0 && !json.Valid(raw) {
			return syntaxError(raw)
		}
		return inJSONTerms(err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return syntaxError(raw)
	}
	// Decoding succeeded, so the value is valid and shallow enough for recursion.
	return checkDuplicates(json.NewDecoder(bytes.NewReader(raw)), reflect.Indirect(reflect.ValueOf(into)).Kind() == reflect.Struct)
}

// checkDuplicates reads a value and returns an error if any object in it has a duplicate key. With foldCase
// the keys of the outermost object are compared case-insensitively, as struct fields are.
func checkDuplicates(d *json.Decoder, foldCase bool) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	open, nested := t.(json.Delim)
	if !nested {
		return nil
	}
	seen := map[string]bool{}
	for d.More() {
		if open == '{' {
			if err := readKey(d, seen, foldCase); err != nil {
				return err
			}
		}
		if err := checkDuplicates(d, false); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

// readKey reads an object key, and returns an error if it is already in seen.
func readKey(d *json.Decoder, seen map[string]bool, foldCase bool) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	key := fmt.Sprint(t)
	if foldCase {
		key = strings.ToLower(key)
	}
	if seen[key] {
		return fmt.Errorf("the key %.64q is given twice: keep one", t)
	}
	seen[key] = true
	return nil
}
