package lease

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
)

const (
	// SourceLimit is the number of sources of alerts.
	SourceLimit = 8
	// SeriesLimit is how many firing series of a source are told apart, and how many ended ones are remembered.
	SeriesLimit = 32
	labelsLimit = 200 // bytes of a series that are shown
	// lingering is how long an alert may outlast a turn or a maintenance, and still belong to it.
	lingering = 2 * time.Minute
)

// AlertSource is a source of alerts with its last answer.
type AlertSource struct {
	model.AlertSource
	By    string     `json:"by"`
	SetAt string     `json:"set-at"` // RFC 3339, like all times here
	Seen  AlertsSeen `json:"seen"`
}

// AlertsSeen is the leader's memory of a source's answers. It changes only if they do.
type AlertsSeen struct {
	Boot   string   `json:"boot,omitempty"`  // of the leader that asks; see model.Member
	Error  string   `json:"error,omitempty"` // why there is no answer
	Since  string   `json:"since,omitempty"` // of the error, or since when some series has been firing
	Series []Series `json:"series,omitempty"`
	// Backing is that of the last answer without an error.
	Backing Backing `json:"backing,omitzero" level:"13"`
}

// Backing is what a server such as Thanos shows of the servers behind it.
type Backing struct {
	Rules   int  `json:"rules,omitempty"`   // the number of alerting rules that the query may select
	Targets bool `json:"targets,omitempty"` // it has current samples of the metric up
}

// Loss describes what is missing in a later Backing, or returns "". People delete rules too, so the loss of only some
// counts only if it coincides with the end of a hold.
func (b Backing) Loss(now Backing, endsHold bool) string {
	shrunk := now.Rules < b.Rules
	switch {
	case shrunk && now.Rules == 0, shrunk && endsHold:
		return fmt.Sprintf("lists only %d of its %s", now.Rules, model.Counted(b.Rules, "alerting rule"))
	case b.Targets && !now.Targets:
		return "no longer has samples of any target"
	}
	return ""
}

// Series is an alert that fires, or has ended during a bake.
type Series struct {
	ID     string `json:"id"`
	Labels string `json:"labels"`
	Since  string `json:"since,omitempty"` // "" once it has ended
	// Last and Before are its last two beginnings, apart from those in turns and maintenances.
	Last   string `json:"last,omitempty"`
	Before string `json:"before,omitempty"`
	// Outlasts is since when it has fired beyond the turn or the maintenance in which it began.
	Outlasts string `json:"outlasts,omitempty"`
}

// fire notes that an answer has the series.
func (s *Series) fire(a AlertAnswer) {
	switch counted := s.Since != "" && s.Last >= s.Since; {
	case counted, a.Disturbed:
		s.Outlasts = ""
	case s.Since != "" && s.Outlasts == "":
		s.Outlasts = a.At
	case s.Since == "", timetext.Stored(a.At).Sub(timetext.Stored(s.Outlasts)) >= lingering:
		s.Before = s.Last
		s.Last = a.At
	}
	s.Since = cmp.Or(s.Since, a.At)
}

// AlertAnswer is the result of one query, with the circumstances.
type AlertAnswer struct {
	Series    []string // the labels of each, sorted
	Backing   Backing
	Error     string
	At        string
	Disturbed bool // a host of the source is out
	Baking    bool // a run bakes
}

// Source returns the source with a name, or nil.
func (r HoldRecord) Source(name string) *AlertSource {
	if i := slices.IndexFunc(r.Sources, func(s AlertSource) bool { return s.Name == name }); i >= 0 {
		return &r.Sources[i]
	}
	return nil
}

// ForLeader returns the record without the answers to earlier leaders, which may be of any age.
func (r HoldRecord) ForLeader(boot string) HoldRecord {
	r.Sources = slices.Clone(r.Sources)
	for i, s := range r.Sources {
		if s.Seen.Boot != boot {
			r.Sources[i].Seen.Error = "the new leader has yet to ask"
		}
	}
	return r
}

// After returns the memory with a further answer. An error ends no series.
func (s AlertsSeen) After(a AlertAnswer) AlertsSeen {
	next := AlertsSeen{Boot: s.Boot, Error: a.Error, Backing: a.Backing}
	if a.Error != "" || len(a.Series) > 0 {
		next.Since = cmp.Or(s.Since, a.At)
	}
	if a.Error != "" {
		next.Series = s.Series
		next.Backing = s.Backing
		return next
	}
	ended := slices.Clone(s.Series)
	for _, one := range seriesOf(a.Series) {
		if i := slices.IndexFunc(ended, func(old Series) bool { return old.ID == one.ID }); i >= 0 {
			one = ended[i]
			ended = slices.Delete(ended, i, i+1)
		}
		one.fire(a)
		next.Series = append(next.Series, one)
	}
	slices.SortStableFunc(ended, func(a, b Series) int { return cmp.Or(cmp.Compare(b.Before, a.Before), cmp.Compare(b.Last, a.Last)) })
	for _, one := range ended[:min(len(ended), SeriesLimit)] {
		if a.Baking && one.Last != "" {
			one.Since = ""
			next.Series = append(next.Series, one)
		}
	}
	return next
}

// seriesOf identifies the series of an answer. Those beyond the limit count as one, which is another whenever they change.
func seriesOf(answer []string) (all []Series) {
	id := func(labels ...string) string {
		return fmt.Sprintf("%.8x", sha256.Sum256([]byte(strings.Join(labels, "\n"))))
	}
	for i, labels := range answer {
		if rest := answer[i:]; i == SeriesLimit-1 && len(rest) > 1 {
			return append(all, Series{ID: id(rest...), Labels: fmt.Sprint(len(rest), " further series")})
		}
		all = append(all, Series{ID: id(labels), Labels: natural.Cut(labels, labelsLimit)})
	}
	return all
}

// Firing returns the series of the last answer.
func (s AlertsSeen) Firing() []model.Alert {
	all := []model.Alert{}
	for _, one := range s.Series {
		if one.Since != "" {
			all = append(all, model.Alert{Series: one.Labels, Since: one.Since})
		}
	}
	return all
}

// Missing returns the firing series that an answer lacks.
func (s AlertsSeen) Missing(answer []string) (all []model.Alert) {
	present := seriesOf(answer)
	for _, one := range s.Series {
		if one.Since != "" && !slices.ContainsFunc(present, func(other Series) bool { return other.ID == one.ID }) {
			all = append(all, model.Alert{Series: one.Labels, Since: one.Since})
		}
	}
	return all
}

// Unknown returns the hold of a source that does not answer, or else one without a Cause.
func (s AlertSource) Unknown() RunHold {
	if s.Seen.Error == "" {
		return RunHold{}
	}
	return RunHold{Cause: model.WaitAlertsUnknown, Name: s.Name, Since: s.Seen.Since, IDs: []string{s.Name + ": no answer"},
		Why: "an answer about the alerts of " + s.Name + ": " + s.Seen.Error}
}

// hold returns a RunHold without hosts. It has no Cause if a run has accepted all. bakeStart is "" outside a bake.
func (s AlertSource) hold(accepted []string, bakeStart string) RunHold {
	h := RunHold{Name: s.Name}
	var firing, repeated []string
	for _, one := range s.Seen.Series {
		id := s.Name + ": " + one.Labels + " #" + one.ID // the labels may be cut short
		switch {
		case slices.Contains(accepted, id):
			continue
		case bakeStart != "" && one.Before >= bakeStart:
			repeated = append(repeated, one.Labels+" at "+one.Before+" and "+one.Last)
		case one.Since != "":
			firing = append(firing, one.Labels)
		default:
			continue
		}
		h.IDs = append(h.IDs, id)
		since := cmp.Or(one.Since, one.Last)
		h.Since = min(cmp.Or(h.Since, since), since)
	}
	const shown = 2
	switch unknown := s.Unknown(); {
	case repeated != nil:
		h.Cause = model.WaitAlertRepeated
		h.Why = "a decision on an alert of " + s.Name + " that has fired twice in the bake: " + natural.List(repeated, shown)
	case unknown.Cause != "" && !slices.Contains(accepted, unknown.IDs[0]):
		unknown.IDs = append(unknown.IDs, h.IDs...)
		return unknown
	case firing != nil:
		h.Cause = model.WaitAlert
		h.Why = "the end of the alerts of " + s.Name + ": " + natural.List(firing, shown)
		if len(accepted) == 0 { // series that relieve each other are one wait
			h.Since = s.Seen.Since
		}
	}
	return h
}
