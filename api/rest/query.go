package rest

import (
	"fmt"
	"math"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/model"
)

// ignoredParams returns the query parameters that Digital Rebar's clients send and Theseus ignores, because
// it does not force, encrypt or aggregate anything.
func ignoredParams() []string { return []string{"force", "decode", "aggregate", "compose"} }

// cacheBuster is the parameter that polling clients add to a read to get past caches.
const cacheBuster = "_"

// takeQuery moves r's query to v, and refuses undeclared parameters: ignoring a filter would return the whole
// list.
func (v *request) takeQuery(r *http.Request) error {
	if r.URL.RawQuery == "" {
		return nil
	}
	values, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return model.Problemf(model.Malformed, "read the query: %v", err)
	}
	r.URL.RawQuery = ""
	var unknown []string
	for name, given := range values {
		if !slices.Contains(v.at.Params, name) && !v.at.ignores(r, name) && !v.at.Fields.take(name, given) {
			unknown = append(unknown, strconv.Quote(name))
		}
	}
	if len(unknown) > 0 {
		slices.Sort(unknown)
		return model.Problemf(model.Malformed, "query parameter %s: not supported by %s %s, which %s; nothing was changed",
			strings.Join(unknown, ", "), r.Method, r.URL.Path, v.at.known())
	}
	v.query = values
	return nil
}

// take reports whether the query may filter by the field name with these values.
func (f *Fields) take(name string, values []string) bool {
	return f != nil && name != "" && (slices.Contains(f.Names, name) || f.Other(values))
}

// askedFields returns the query's field filters.
func askedFields(r *http.Request) url.Values {
	v, fields := requestOf(r), url.Values{}
	for name, given := range v.query {
		if !slices.Contains(v.at.Params, name) && !v.at.ignores(r, name) {
			fields[name] = given
		}
	}
	return fields
}

// ignores reports whether a parameter is accepted but has no effect. Routes that take run options refuse the
// parameter "force", because it belongs in the body.
func (e Endpoint) ignores(r *http.Request, name string) bool {
	if name == cacheBuster {
		return r.Method == http.MethodGet || r.Method == http.MethodHead
	}
	return strings.HasPrefix(r.URL.Path, Root+"/") && slices.Contains(ignoredParams(), name) && !(e.options && name == "force")
}

// known describes the parameters that the route accepts.
func (e Endpoint) known() string {
	accepted := "takes no query parameter"
	if len(e.Params) > 0 {
		accepted = "takes " + strings.Join(slices.Sorted(slices.Values(e.Params)), ", ")
	}
	if e.Fields != nil {
		accepted += ", and filters by " + strings.Join(e.Fields.Names, ", ")
	}
	switch {
	case e.options && e.Body:
		accepted += ", and its options in the body, as JSON"
	case e.options:
		accepted += "; POST takes options in the body, as JSON"
	}
	return accepted
}

// queryValues returns a query parameter's values. It panics if the route does not declare the parameter.
func queryValues(r *http.Request, name string) []string {
	v := requestOf(r)
	if !slices.Contains(v.at.Params, name) {
		panic(fmt.Sprintf("the handler reads the query parameter %s, which its route does not declare", name))
	}
	return v.query[name]
}

// QueryValue returns a parameter that may appear once. came is false if it is absent.
func QueryValue(r *http.Request, name string) (value string, came bool, err error) {
	switch all := queryValues(r, name); len(all) {
	case 0:
		return "", false, nil
	case 1:
		return all[0], true, nil
	}
	return "", true, model.Problemf(model.Malformed, "query parameter %s: it is given more than once", name)
}

// QueryNumber returns a numeric parameter between least and most, or fallback if it is absent. If most is
// math.MaxInt, there is no upper limit.
func QueryNumber(r *http.Request, name string, fallback, least, most int) (int, error) {
	text, came, err := QueryValue(r, name)
	if !came || err != nil {
		return fallback, err
	}
	n, err := strconv.Atoi(text)
	switch {
	case err == nil && n >= least && n <= most:
		return n, nil
	case most == math.MaxInt:
		return 0, model.Problemf(model.Malformed, "%s=%q: expected a number of at least %d", name, text, least)
	}
	return 0, model.Problemf(model.Malformed, "%s=%q: expected a number from %d to %d", name, text, least, most)
}

// QuerySwitch returns a boolean parameter. Its name alone means true.
func QuerySwitch(r *http.Request, name string) (bool, error) {
	text, came, err := QueryValue(r, name)
	if !came || text == "" || err != nil {
		return came && err == nil, err
	}
	on, err := strconv.ParseBool(text)
	if err != nil {
		return false, model.Problemf(model.Malformed, "%s=%q: expected true or false", name, text)
	}
	return on, nil
}

// QueryValues returns the values of a parameter that may be repeated, exactly as they were sent.
func QueryValues(r *http.Request, name string) []string { return queryValues(r, name) }

// QueryList returns the values of a parameter that may be repeated or comma-separated.
func QueryList(r *http.Request, name string) (all []string) {
	for _, given := range queryValues(r, name) {
		for _, one := range strings.Split(given, ",") {
			if one = strings.TrimSpace(one); one != "" {
				all = append(all, one)
			}
		}
	}
	return all
}
