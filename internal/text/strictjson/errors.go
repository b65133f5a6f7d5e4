package strictjson

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"
)

// inJSONTerms rewrites a decoding error with JSON types instead of Go types, which the sender does not know.
func inJSONTerms(err error) error {
	var wrong *json.UnmarshalTypeError
	if !errors.As(err, &wrong) {
		if text, ours := strings.CutPrefix(err.Error(), "json: "); ours {
			return fmt.Errorf("%.200s", text)
		}
		return err
	}
	what := "the value"
	if wrong.Field != "" {
		what = fmt.Sprintf("the field %.64q", wrong.Field)
	}
	return fmt.Errorf("%s is %s: expected %s", what, describeValue(wrong.Value), expected(wrong.Type))
}

func describeValue(value string) string {
	switch {
	case value == "bool":
		return "true or false"
	case value == "array", value == "object":
		return "an " + value
	case strings.HasPrefix(value, "number "): // the value itself is the problem, so it is quoted
		return fmt.Sprintf("the %.64s", value)
	}
	return "a " + value
}

// expected describes the JSON type for t.
func expected(t reflect.Type) string {
	switch t.Kind() {
	case reflect.Bool:
		return "true or false"
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return "a whole number"
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return "a whole number, 0 or more"
	case reflect.Float32, reflect.Float64:
		return "a number"
	case reflect.Slice, reflect.Array:
		return "an array"
	case reflect.Pointer:
		return expected(t.Elem())
	case reflect.Map, reflect.Struct:
		return "an object"
	}
	return "a string"
}
