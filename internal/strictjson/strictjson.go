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

// Decode reads one value that is all of raw. A field that into does not have is an
// error.
func Decode(raw []byte, into any) error { return decode(raw, into, true) }

// DecodeLoose is Decode for values with fields that into does not have.
func DecodeLoose(raw []byte, into any) error { return decode(raw, into, false) }

// DecodeVersion is Decode for an object whose field "v" has to say version.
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

func decode(raw []byte, into any, known bool) error {
	d := json.NewDecoder(bytes.NewReader(raw))
	d.UseNumber() // a number goes out as it came in
	if known {
		d.DisallowUnknownFields()
	}
	if err := d.Decode(into); err != nil {
		if len(raw) > 0 && !json.Valid(raw) {
			return syntaxError(raw)
		}
		return plain(err)
	}
	if _, err := d.Token(); !errors.Is(err, io.EOF) {
		return syntaxError(raw)
	}
	// The value was decoded, so that it is valid and not nested too deep to recurse.
	return once(json.NewDecoder(bytes.NewReader(raw)), reflect.Indirect(reflect.ValueOf(into)).Kind() == reflect.Struct)
}

// once reads a value and returns an error if an object in it has a key twice. The
// fields of a struct are matched in any case, and so are the keys of the outermost
// object that becomes one.
func once(d *json.Decoder, fields bool) error {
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
			if err := unseen(d, seen, fields); err != nil {
				return err
			}
		}
		if err := once(d, false); err != nil {
			return err
		}
	}
	_, err = d.Token()
	return err
}

// unseen reads a key.
func unseen(d *json.Decoder, seen map[string]bool, fields bool) error {
	t, err := d.Token()
	if err != nil {
		return err
	}
	key := fmt.Sprint(t)
	if fields {
		key = strings.ToLower(key)
	}
	if seen[key] {
		return fmt.Errorf("the key %.64q is given twice: keep one", t)
	}
	seen[key] = true
	return nil
}
