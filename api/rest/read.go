package rest

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"net/http"
	"reflect"
	"strings"

	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
)

// bodyLimit bounds every body except uploads, since its content becomes one log entry.
const bodyLimit = 1 << 20

// anonymousLimit caps the body of a request without a login. A join request is about a tenth of that size.
const anonymousLimit = 64 << 10

// nestLimit bounds a body's nesting depth. encoding/json reads at most 10,000 levels, and the log entry that
// wraps the body adds some. An entry that cannot be decoded would stop every member.
const nestLimit = 1000

// ReadBody reads a whole body of text, and returns it in UTF-8 without a byte-order mark.
func ReadBody(r *http.Request) ([]byte, error) {
	raw, err := readLimited(r)
	if err != nil {
		return nil, err
	}
	if bytes.HasPrefix(raw, []byte("--")) && strings.HasPrefix(r.Header.Get("Content-Type"), "multipart/") {
		return nil, model.Problemf(model.Malformed, "read the body: it is a form: send the JSON itself, as in curl --data-binary @FILE")
	}
	text, err := textfile.Decode(raw)
	if err != nil {
		return nil, model.Problemf(model.Malformed, "read the body: %v", err)
	}
	if len(text) > bodyLimit {
		return nil, model.Problemf(model.TooLarge, "the body is larger than the limit of %d bytes in UTF-8", bodyLimit)
	}
	return text, nil
}

// readLimited reads a whole body as it was sent.
func readLimited(r *http.Request) ([]byte, error) {
	limit, who := bodyLimit, ""
	if User(r) == "" {
		limit, who = anonymousLimit, " without a login"
	}
	raw, err := receive(r, int64(limit))
	if err == nil && len(raw) > limit {
		return nil, model.Problemf(model.TooLarge, "the body is larger than the limit of %d bytes%s", limit, who)
	}
	return raw, err
}

// receive reads at most limit+1 bytes of a body.
func receive(r *http.Request, limit int64) ([]byte, error) {
	raw, err := io.ReadAll(io.LimitReader(r.Body, limit+1))
	var p *model.Problem
	if err != nil && !errors.As(err, &p) {
		err = model.Problemf(model.Malformed, "receive the request: it ended after %d bytes: %v", len(raw), err)
	}
	return raw, err
}

// ReadStrict decodes a JSON body and refuses unknown fields. An empty body leaves into unchanged.
func ReadStrict(r *http.Request, into any) error { return readJSON(r, into, true) }

// ReadLoose decodes a body from Digital Rebar's clients, and ignores unknown fields. It refuses
// null for an object, which would be taken as an empty one.
func ReadLoose(r *http.Request, into any) error { return readJSON(r, into, false) }

func readJSON(r *http.Request, into any, strict bool) error {
	raw, err := ReadBody(r)
	if err != nil {
		return err
	}
	if strict && len(bytes.TrimSpace(raw)) == 0 {
		return nil
	}
	if err := checkJSON(raw); err != nil {
		return model.Problemf(model.Malformed, "read the body as JSON: %v", err)
	}
	decode := strictjson.DecodeLoose
	if strict {
		decode = strictjson.Decode
	}
	if !strict && string(bytes.TrimSpace(raw)) == "null" && reflect.TypeOf(into).Elem().Kind() != reflect.Interface {
		return model.Problemf(model.Malformed, "read the body as JSON: it is null: expected an object")
	}
	if err := decode(raw, into); err != nil {
		return model.Problemf(model.Malformed, "read the body as JSON: %v", err)
	}
	return nil
}

func checkJSON(text []byte) error {
	if deeperThan(nestLimit, text) {
		return fmt.Errorf("it is nested deeper than the limit of %d", nestLimit)
	}
	return strictjson.Check(text)
}

// deeperThan reports whether JSON is nested deeper than limit. The result for invalid JSON is
// undefined.
func deeperThan(limit int, raw []byte) bool {
	depth, text := 0, false
	for i := 0; i < len(raw); i++ {
		switch c := raw[i]; {
		case c == '"':
			text = !text
		case text && c == '\\':
			i++
		case text:
		case c == '[' || c == '{':
			if depth++; depth > limit {
				return true
			}
		case c == ']' || c == '}':
			depth--
		}
	}
	return false
}
