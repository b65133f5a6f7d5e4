package rest

import (
	"cmp"
	"encoding/json"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
)

// patternLimit bounds a regular expression, in bytes.
const patternLimit = 1024

// listFilter is a condition on a field.
type listFilter struct {
	name string
	fits func(value any) bool // value is nil if the object lacks the field
}

// parseOperation parses a filter of the form Op(ARGUMENTS).
func parseOperation(input string) (op, arguments string, is bool) {
	op, rest, active := strings.Cut(input, "(")
	word := op != "" && strings.Trim(op, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz") == ""
	if !active || !word || !strings.HasSuffix(rest, ")") {
		return "", "", false
	}
	return op, strings.TrimSuffix(rest, ")"), true
}

// allHaveOperators reports whether all values name an operator.
func allHaveOperators(values []string) bool {
	return !slices.ContainsFunc(values, func(input string) bool { _, _, is := parseOperation(input); return !is })
}

// filterBy parses one filter. A value without an operator tests for equality.
func (k ListKind) filterBy(name, input string) (listFilter, error) {
	refuse := func(why string) (listFilter, error) {
		return listFilter{}, model.Problemf(model.Malformed, "%s=%q: %s", name, input, why)
	}
	op, arguments, is := parseOperation(input)
	if !is {
		op, arguments = "Eq", input
	}
	if op == "Re" {
		if t := k.fields[name]; t != "" && t != textField {
			return refuse("Re applies only to text fields")
		}
		if len(arguments) > patternLimit {
			return refuse("the regular expression has more than " + strconv.Itoa(patternLimit) + " bytes")
		}
		pattern, err := regexp.Compile(arguments)
		if err != nil {
			return refuse(err.Error())
		}
		return listFilter{name, func(v any) bool { s, is := v.(string); return is && pattern.MatchString(s) }}, nil
	}
	values := []string{arguments}
	if slices.Contains([]string{"In", "Nin", "Between", "Except"}, op) {
		values = strings.Split(arguments, ",")
	}
	for _, value := range values {
		if why := k.invalidReason(name, value); why != "" {
			return refuse(why)
		}
	}
	if (op == "Between" || op == "Except") && len(values) != 2 {
		return refuse("expected two values, as in " + op + "(a,b)")
	}
	fits := comparison(op, values)
	if fits == nil {
		return refuse("expected a value, or one of Eq, Ne, Lt, Lte, Gt, Gte, Re, In, Nin, Between and Except, as in Eq(value)")
	}
	return listFilter{name, fits}, nil
}

// invalidReason returns why a value is invalid for a field, or "".
func (k ListKind) invalidReason(name, value string) string {
	switch k.fields[name] {
	case booleanField:
		if _, err := strconv.ParseBool(value); err != nil {
			return "expected true or false"
		}
	case numberField:
		if _, err := strconv.ParseFloat(value, 64); err != nil {
			return "expected a number"
		}
	}
	return ""
}

// comparison returns an operator's predicate, or nil for an unknown operator.
func comparison(op string, values []string) func(v any) bool {
	equal := func(v any) bool {
		return slices.ContainsFunc(values, func(value string) bool { c, can := compare(v, value); return can && c == 0 })
	}
	between := func(v any) bool {
		low, can := compare(v, values[0])
		high, too := compare(v, values[len(values)-1])
		return can && too && low >= 0 && high <= 0
	}
	side := func(is func(c int) bool) func(any) bool {
		return func(v any) bool { c, can := compare(v, values[0]); return can && is(c) }
	}
	not := func(is func(any) bool) func(any) bool { return func(v any) bool { return !is(v) } }
	return map[string]func(any) bool{
		"Eq": equal, "In": equal, "Ne": not(equal), "Nin": not(equal), "Between": between, "Except": not(between),
		"Lt":  side(func(c int) bool { return c < 0 }),
		"Lte": side(func(c int) bool { return c <= 0 }),
		"Gt":  side(func(c int) bool { return c > 0 }),
		"Gte": side(func(c int) bool { return c >= 0 }),
	}[op]
}

// compare compares v with a value from the query. can is false if v is not a scalar, or has another type.
func compare(v any, input string) (c int, can bool) {
	switch v := v.(type) {
	case string:
		return strings.Compare(v, input), true
	case bool:
		b, err := strconv.ParseBool(input)
		return order(v, b), err == nil
	case json.Number:
		_, err := strconv.ParseFloat(input, 64)
		return order(v, json.Number(input)), err == nil
	}
	return 0, false
}

// order compares values for sorting. Values of different types sort by type.
func order(a, b any) int {
	if x, is := a.(string); is {
		if y, is := b.(string); is {
			return strings.Compare(x, y)
		}
	}
	if x, is := a.(json.Number); is {
		if y, is := b.(json.Number); is {
			return orderNumbers(x, y)
		}
	}
	return cmp.Compare(rank(a), rank(b))
}

func orderNumbers(a, b json.Number) int {
	x, err := a.Int64()
	y, wrong := b.Int64()
	if err == nil && wrong == nil {
		return cmp.Compare(x, y)
	}
	u, _ := a.Float64()
	v, _ := b.Float64()
	return cmp.Compare(u, v)
}

func rank(v any) int {
	switch v {
	case nil:
		return 0
	case false:
		return 1
	case true:
		return 2
	}
	return 3
}
