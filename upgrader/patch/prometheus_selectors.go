package patch

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	prom "github.com/prometheus/common/model"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// This file finds the selectors in a query that the server has accepted. It gives up on any syntax that it does not know.

// selector is a part of a query such as ALERTS{severity="critical"}.
type selector struct {
	name     string // of the metric; "" unless it is given literally
	matchers []matcher
}

// matcher is one condition on a label.
type matcher struct {
	label   string
	text    string // as in the query
	pattern *regexp.Regexp
	negated bool
}

func (m matcher) matches(value string) bool { return m.pattern.MatchString(value) != m.negated }

// shape says which selectors a query needs to return a series.
type shape struct {
	selectors []selector
	// anyOne is set if the query has an `or`. Otherwise it returns nothing without series from its first selector.
	anyOne bool
}

// token matches a string, a comment, a range, a word or a number, a comparison, or any other character.
var token = lazyregexp.New(`"(?:\\.|[^"\\])*"|'(?:\\.|[^'\\])*'|` + "`[^`]*`" + `|#.*|\[[^\]]*\]|[\w:.]+|=~|!~|!=|\S`)

var (
	// makeSeries are the words of PromQL and MetricsQL that can return a series where the selectors have none.
	makeSeries = []string{"absent", "absent_over_time", "vector", "scalar", "union", "with",
		"minute", "hour", "day_of_week", "day_of_month", "day_of_year", "days_in_month", "month", "year"}
	takeLabels = []string{"by", "without", "on", "ignoring", "group_left", "group_right"}
	operators  = []string{"and", "unless", "offset", "bool", "atan2", "inf", "nan", "if", "ifnot", "limit", "keep_metric_names"}
)

// shapeOf returns no selectors if a query may return series without any, or is not understood.
func shapeOf(query string) (s shape) {
	words := slices.DeleteFunc(token.FindAllString(query, -1), func(word string) bool { return word[0] == '#' })
	words = append(words, "") // so that each word has a next one
	makes := false
	for i := 0; i < len(words)-1; i++ {
		word, next := strings.ToLower(words[i]), strings.ToLower(words[i+1])
		isCall := next == "(" || next == "by" || next == "without"
		switch {
		case word == "default", slices.Contains(makeSeries, word) && len(s.selectors) == 0:
			return shape{}
		case slices.Contains(makeSeries, word):
			makes = true
		case word == "or":
			s.anyOne = true
		case slices.Contains(takeLabels, word):
			if next == "(" {
				i += max(0, slices.Index(words[i:], ")"))
			}
		case word == "{", isName(word) && !isCall && !slices.Contains(operators, word):
			one, length := readSelector(words[i:])
			if length == 0 {
				return shape{}
			}
			s.selectors = append(s.selectors, one)
			i += length - 1
		}
	}
	if makes && s.anyOne {
		return shape{}
	}
	return s
}

func isName(word string) bool { return prom.LegacyValidation.IsValidMetricName(word) }

// readSelector returns the selector at the beginning of some words, with its length in words, or else 0.
func readSelector(words []string) (s selector, length int) {
	if words[0] != "{" {
		s.name = words[0]
		length++
	}
	if words[length] != "{" {
		return s, length
	}
	for length++; length < len(words); length++ {
		switch words[length] {
		case "}":
			return s, length + 1
		case ",":
			continue
		}
		m, value, valid := readMatcher(words[length:])
		switch {
		case !valid:
			return s, 0
		case m.label == prom.MetricNameLabel && words[length+1] == "=":
			s.name = value
		default:
			s.matchers = append(s.matchers, m)
		}
		length += 2
	}
	return s, 0
}

func readMatcher(words []string) (m matcher, value string, valid bool) {
	if len(words) < 3 || !isName(words[0]) {
		return m, "", false
	}
	operator, quoted := words[1], words[2]
	if len(quoted) > 1 && quoted[0] == '\'' {
		quoted = `"` + quoted[1:len(quoted)-1] + `"`
	}
	value, err := strconv.Unquote(quoted)
	if err != nil || !slices.Contains([]string{"=", "!=", "=~", "!~"}, operator) {
		return m, "", false
	}
	pattern := value
	if !strings.HasSuffix(operator, "~") {
		pattern = regexp.QuoteMeta(value)
	}
	m = matcher{label: words[0], text: strings.Join(words[:3], ""), negated: operator[0] == '!'}
	m.pattern, err = regexp.Compile("^(?s:" + pattern + ")$")
	return m, value, err == nil
}
