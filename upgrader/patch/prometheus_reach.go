package patch

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"

	prom "github.com/prometheus/common/model"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
)

const (
	alertsMetric = "ALERTS"
	stateLabel   = "alertstate"
	// groupLabel is the label in which vmalert names the group of a rule.
	groupLabel = "alertgroup"
	// listLimit is the size of the longest list of rules or of a label's values, in bytes.
	listLimit = 32 << 20
)

// QueryReach says whether the empty answer to a query means that nothing fires. The zero value has no objection.
type QueryReach struct {
	Never  string // why the query can return no alert
	Doubt  string // why it may be unable to, if that is not certain
	Failed bool   // the server has not answered, so an earlier result is better than this one
}

// ExamineQuery compares a query with the rules and the series that a server has. It objects only to a query about alerts, because
// any other metric may be missing for a good reason, such as a counter before the first error.
func ExamineQuery(ctx context.Context, s model.AlertServer, query string) QueryReach {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	e := examiner{server: s, values: map[string][]string{}}
	shape := shapeOf(query)
	var never, doubts []string
	for i, one := range shape.selectors {
		r, err := e.examine(ctx, one)
		if err != nil {
			return QueryReach{Doubt: "it is unchecked whether the query can match an alert: " + err.Error(), Failed: !errors.Is(err, errNoList)}
		}
		if i == 0 && r.Never != "" && !shape.anyOne {
			return r
		}
		if r.Never != "" {
			never = append(never, r.Never)
		}
		if why := cmp.Or(r.Never, r.Doubt); why != "" {
			doubts = append(doubts, why)
		}
	}
	if len(never) > 0 && len(never) == len(shape.selectors) {
		return QueryReach{Never: never[0]}
	}
	return QueryReach{Doubt: cmp.Or(doubts...)}
}

// examiner asks a server for each list at most once.
type examiner struct {
	server    model.AlertServer
	rules     []rule
	haveRules bool
	values    map[string][]string // by selector
}

// rule is an alerting rule in the answer from /api/v1/rules.
type rule struct {
	Type, Name, Query string
	Labels            map[string]string
	State, Health     string

	group string
}

// errNoList marks a server that lacks a route, or a proxy that does not pass it on.
var errNoList = errors.New("does not list")

func (e *examiner) examine(ctx context.Context, s selector) (QueryReach, error) {
	switch s.name {
	case "":
		return QueryReach{}, nil
	case alertsMetric:
		return e.examineAlerts(ctx, s)
	}
	names, err := e.valuesOf(ctx, prom.MetricNameLabel, fmt.Sprintf("{__name__=%q}", s.name))
	switch {
	case err != nil, slices.Contains(names, s.name):
		return QueryReach{}, err
	case s.meansAlerts():
		return QueryReach{Never: fmt.Sprintf("%s has no metric %s: write %s", AlertSourcePlace(e.server), s.name, alertsMetric)}, nil
	}
	return QueryReach{Doubt: fmt.Sprintf("%s has no metric %.100s yet: check that name", AlertSourcePlace(e.server), s.name)}, nil
}

// meansAlerts reports whether a selector's name is a misspelling of ALERTS.
func (s selector) meansAlerts() bool {
	ofAlerts := func(m matcher) bool { return m.label == stateLabel || m.label == prom.AlertNameLabel }
	similar := strings.HasPrefix(strings.ToUpper(s.name), "ALER") || slices.ContainsFunc(s.matchers, ofAlerts)
	return similar && len(s.name) <= len(alertsMetric)+1
}

func (e *examiner) examineAlerts(ctx context.Context, s selector) (QueryReach, error) {
	for _, m := range s.matchers {
		if m.label == stateLabel && !m.matches("firing") && !m.matches("pending") {
			return QueryReach{Never: fmt.Sprintf(`no alert has %.100s: write alertstate="firing"`, plain(m.text))}, nil
		}
	}
	if err := e.readRules(ctx); err != nil {
		return QueryReach{}, err
	}
	var conditions []string
	for _, m := range s.matchers {
		if m.label != stateLabel {
			conditions = append(conditions, m.text)
		}
	}
	counted := 0
	for _, r := range e.rules {
		if isOwn(r.Name) {
			continue
		}
		counted++
		if can, err := e.canMatch(ctx, r, s); can || err != nil {
			return QueryReach{}, err
		}
	}
	why := fmt.Sprintf("no rule of %s, apart from those of Theseus, gives %.100s%s: correct the query",
		AlertSourcePlace(e.server), plain(strings.Join(conditions, ",")), e.severities(s))
	if counted == 0 {
		why = AlertSourcePlace(e.server) + " has no alerting rule, apart from any of Theseus: load your rules there"
	}
	switch alone, err := standsAlone(ctx, e.server); {
	case err != nil:
		return QueryReach{}, err
	case alone:
		return QueryReach{Never: why}, nil
	}
	return QueryReach{Doubt: why + ", unless another server sends these alerts"}, nil
}

// severities names the severities that the rules give, if a selector asks for one.
func (e *examiner) severities(s selector) string {
	const label, shown = "severity", 4
	given := map[string]bool{}
	for _, r := range e.rules {
		if r.Labels[label] != "" && !isOwn(r.Name) {
			given[fmt.Sprintf("%.20s", quote(e.server, r.Labels[label]))] = true
		}
	}
	if len(given) == 0 || !slices.ContainsFunc(s.matchers, func(m matcher) bool { return m.label == label }) {
		return ""
	}
	return " (their severities: " + natural.List(slices.Sorted(maps.Keys(given)), shown) + ")"
}

// canMatch reports whether an alert of a rule could have the labels that a selector asks for.
func (e *examiner) canMatch(ctx context.Context, r rule, s selector) (bool, error) {
	inherited, possible := r.fits(s)
	if !possible {
		return false, nil
	}
	for _, m := range inherited {
		values, err := e.valuesOf(ctx, m.label, "{"+m.text+`,__name__!~"ALERTS|ALERTS_FOR_STATE"}`)
		if err != nil || !slices.ContainsFunc(values, m.matches) {
			return false, err
		}
	}
	return true, nil
}

// fits reports whether a rule's own name and labels allow a selector. It returns the conditions on the labels that the
// alert can only get from the series of its expression.
func (r rule) fits(s selector) (inherited []matcher, possible bool) {
	for _, m := range s.matchers {
		value, isSet := r.Labels[m.label]
		switch {
		case m.label == prom.AlertNameLabel && !m.matches(r.Name):
			return nil, false
		case m.label == prom.AlertNameLabel, m.label == stateLabel, strings.Contains(value, "{{"):
		case m.label == groupLabel && r.group != "" && m.matches(r.group):
		case isSet && !m.matches(value):
			return nil, false
		case !isSet && !m.matches("") && !strings.Contains(r.Query, m.label): // an expression can make up a label that it names
			inherited = append(inherited, m)
		}
	}
	return inherited, true
}

func (e *examiner) readRules(ctx context.Context) (err error) {
	if e.haveRules {
		return nil
	}
	if e.rules, err = alertingRules(ctx, e.server); err != nil {
		return err
	}
	itself, err := isPrometheus(ctx, e.server)
	switch {
	case err != nil:
		return err
	case itself: // it does not add groupLabel
		for i := range e.rules {
			e.rules[i].group = ""
		}
	case len(e.rules) == 0: // Thanos and VictoriaMetrics give an empty list while another program has the rules
		return fmt.Errorf("%s %w its rules", AlertSourcePlace(e.server), errNoList)
	}
	e.haveRules = true
	return nil
}

func alertingRules(ctx context.Context, s model.AlertServer) (rules []rule, err error) {
	type group struct {
		Name  string
		Rules []rule
	}
	list, err := get[struct{ Groups []group }](ctx, s, "its rules", "rules",
		url.Values{"type": {"alert"}, "exclude_alerts": {"true"}})
	for _, g := range list.Groups {
		for _, r := range g.Rules {
			if r.Type != "recording" { // some servers ignore the filter
				r.group = g.Name
				rules = append(rules, r)
			}
		}
	}
	return rules, err
}

// valuesOf returns the values that a label has in the series of a selector. An old server returns those of all series.
func (e *examiner) valuesOf(ctx context.Context, label, series string) ([]string, error) {
	if values, known := e.values[series]; known {
		return values, nil
	}
	values, err := get[[]string](ctx, e.server, "its labels", "label/"+label+"/values", url.Values{"match[]": {series}})
	if err == nil {
		e.values[series] = values
	}
	return values, err
}

// get returns the data of a route below /api/v1. what names it for an error.
func get[T any](ctx context.Context, s model.AlertServer, what, route string, form url.Values) (data T, err error) {
	u, err := url.Parse(s.URL)
	if err != nil {
		return data, fmt.Errorf("%s %w %s", AlertSourcePlace(s), errNoList, what)
	}
	u = u.JoinPath("api/v1", route)
	u.RawQuery = strings.Trim(u.RawQuery+"&"+form.Encode(), "&")
	x := newExchange(s)
	x.limit = listLimit
	text, err := x.send(ctx, http.MethodGet, u, "")
	busy := x.status == http.StatusTooManyRequests || x.status >= http.StatusInternalServerError
	if err != nil || busy {
		return data, fmt.Errorf("%s has failed to list %s", AlertSourcePlace(s), what)
	}
	var a struct {
		Status    string
		Warnings  []string
		IsPartial bool
		Data      T
	}
	if json.Unmarshal(text, &a) != nil || a.Status != "success" {
		return data, fmt.Errorf("%s %w %s", AlertSourcePlace(s), errNoList, what)
	}
	if a.IsPartial || len(a.Warnings) > 0 {
		return data, fmt.Errorf("%s has listed only a part of %s", AlertSourcePlace(s), what)
	}
	return a.Data, nil
}
