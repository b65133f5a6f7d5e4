package control

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/strictjson"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/option"
	"github.com/theseusd/theseus/model/spec"
	"github.com/theseusd/theseus/upgrader/preflight"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in start*.go parses a request to start an upgrade, checks the request against the records, and builds the
// commands that start or schedule it. It refuses run options that a member cannot read or that would have no
// effect. It does no I/O.

// StartBody is the JSON body of a start request.
type StartBody struct {
	Deadline  *string  `json:"deadline"`
	Probation *string  `json:"probation"`
	Soak      *string  `json:"soak"`
	At        string   `json:"at"`
	Window    string   `json:"window"`
	Exclude   []string `json:"exclude"`
	OnFailure string   `json:"onFailure"`
	Mode      string   `json:"mode"`
	Throttle  int64    `json:"throttle"`
	Stall     *string  `json:"stall"`
	Hold      bool     `json:"hold"`
	HoldAfter int      `json:"holdAfter"`
	Await     *string  `json:"await"`
	Ignore    []string `json:"ignore"`
	Force     bool     `json:"force"`
	Backup    string   `json:"backup"`

	HealthWait *string `json:"healthWait"`
	// MaxUnavailable is a number, or a string such as "3" or "25%".
	MaxUnavailable json.RawMessage `json:"maxUnavailable"`

	On       string          `json:"on"`
	Parallel json.RawMessage `json:"parallel"` // as MaxUnavailable
	Apart    string          `json:"apart"`
	First    string          `json:"first"`
	Bake     string          `json:"bake"`

	RequireApproval bool `json:"requireApproval"`

	// More holds the options of protocol level 12 and later by name.
	More map[string]string `json:"more,omitempty"`
}

// StartRequest is a parsed start request, not yet checked against the cluster.
type StartRequest struct {
	Options    model.Options // without Exclude
	At         time.Time     // zero to start at once
	Exclude    []string      // names or IDs; nil if not given
	Unattended bool          // a schedule starts the run, which then waits for blackouts and alerts
	givenNames []string      // the names of the options that were given
}

const (
	// maxScheduleAhead is how far ahead a start may be scheduled.
	maxScheduleAhead = 30 * 24 * time.Hour
	// pastTolerance is how far in the past a start time may be and still mean now. It allows for
	// latency and clock skew.
	pastTolerance = time.Minute
)

// ParseStart parses a start request. An empty body selects the defaults.
func ParseStart(body []byte, now time.Time) (StartRequest, error) {
	o := StartRequest{Options: DefaultOptions()}
	if len(bytes.TrimSpace(body)) == 0 {
		return o, nil
	}
	var r StartBody
	if err := strictjson.Decode(body, &r); err != nil {
		return o, model.Problemf(model.Malformed, "read the run options as JSON: %v", err)
	}
	var err error
	if o.givenNames, err = givenOptions(body); err != nil {
		return o, err
	}
	o.givenNames = slices.AppendSeq(o.givenNames, maps.Keys(r.More))
	values, err := r.checkedValues()
	if err != nil {
		return o, err
	}
	values.Fill(&o.Options)
	if err := r.parseIgnore(&o.Options); err != nil {
		return o, err
	}
	if err := r.dropSoak(&o.Options); err != nil {
		return o, err
	}
	o.Options.Exclude = nil
	o.Exclude = r.Exclude
	return o, o.parseSchedule(r, now)
}

// DefaultOptions returns the default run options.
func DefaultOptions() model.Options {
	return model.Options{Deadline: rollout.DefaultDeadline, Probation: rollout.DefaultProbation, Soak: DefaultSoak}
}

// has reports whether an option was given, ignoring case as encoding/json does.
func (o StartRequest) has(name string) bool {
	return slices.ContainsFunc(o.givenNames, func(option string) bool { return strings.EqualFold(option, name) })
}

// givenOptions returns the names of the options in a body, except null ones. It refuses an empty string:
// otherwise a script with an unset variable would start at once instead of scheduling.
func givenOptions(body []byte) (names []string, err error) {
	var all map[string]json.RawMessage
	if err := json.Unmarshal(body, &all); err != nil {
		return nil, model.Problemf(model.Malformed, "read the run options as JSON: %v", err)
	}
	for _, name := range slices.Sorted(maps.Keys(all)) {
		switch string(all[name]) {
		case "null":
			continue
		case `""`:
			return nil, refuseEmpty(name)
		}
		names = append(names, name)
	}
	return names, nil
}

// checkedValues returns the options of a request, in the form in which a run records them.
func (r StartBody) checkedValues() (option.Values, error) {
	for name, text := range r.More {
		if !option.Named(name).SentInMore() {
			return nil, model.Problemf(model.Malformed, "read the run options as JSON: unknown field %.64q in more", name)
		}
		if text == "" {
			return nil, refuseEmpty(name)
		}
	}
	values := option.Of(&r)
	for _, name := range slices.Sorted(maps.Keys(values)) {
		o := option.Named(name)
		if err := spec.CheckOption(o, values.Text(name)); err != nil {
			return nil, model.Problemf(model.Malformed, "run option %s: %v", name, err)
		}
		if o.Type == option.Choice && values.Text(name) == o.Choices[0] {
			delete(values, name)
		}
	}
	return spec.RespellOptions(values, timetext.InHours), nil
}

func refuseEmpty(name string) error {
	return model.Problemf(model.Malformed, "run option %s: it is empty: give it a value or leave it out", name)
}

// dropSoak removes the default soak from an upgrade that an operator completes, and refuses a given one.
func (r StartBody) dropSoak(o *model.Options) error {
	waits := "hold"
	if o.Mode == model.ModeBackground {
		waits = "mode background"
	} else if !o.Hold {
		return nil
	}
	o.Soak = 0
	if r.Soak != nil {
		return model.Problemf(model.Malformed, "run option soak: with %s the upgrade waits for "+
			"`theseus system upgrade complete`, however long that takes: leave out one of the two", waits)
	}
	return nil
}

// parseIgnore sets the accepted findings, each once.
func (r StartBody) parseIgnore(o *model.Options) error {
	o.Ignore = nil
	for _, name := range r.Ignore {
		if !slices.Contains(preflight.Ignorable(), name) {
			return refuseIgnore(name)
		}
		if !slices.Contains(o.Ignore, name) {
			o.Ignore = append(o.Ignore, name)
		}
	}
	return nil
}

// parseSchedule parses the start time and window. A time that has just passed means now.
func (o *StartRequest) parseSchedule(r StartBody, now time.Time) error {
	if r.Window != "" {
		text, err := timetext.NormalWindow(r.Window)
		if err == nil {
			_, err = timetext.ParseWindow(text)
		}
		if err != nil {
			return model.Problemf(model.Malformed, "run option window: %v", err)
		}
		o.Options.Window = text
	}
	if r.At == "" {
		return nil
	}
	at, err := time.Parse(time.RFC3339, r.At)
	switch {
	case err != nil:
		return model.Problemf(model.Malformed, "run option at: %v; write it as 2026-11-21T22:00:00Z or 2026-11-21T22:00:00+01:00", err)
	case at.Sub(now) > maxScheduleAhead:
		return model.Problemf(model.Refused, "run option at: %s is more than %d days ahead", r.At, maxScheduleAhead/(24*time.Hour))
	case now.Sub(at) > pastTolerance:
		return model.Problemf(model.Refused, "run option at: %s was %s ago: give a time in the future, or leave it out to start at once", r.At, ago(now.Sub(at)))
	case at.After(now):
		o.At = at.UTC()
	}
	return nil
}

// ago formats an age in minutes or, from two days on, in days.
func ago(d time.Duration) string {
	if d < 48*time.Hour {
		return timetext.Span(d.Truncate(time.Minute))
	}
	return fmt.Sprintf("%d days", d/(24*time.Hour))
}

// DefaultSoak is the default time from finished to completed.
const DefaultSoak = option.DefaultSoak

// refuseIgnore returns the error for a name that is not that of a soft finding.
func refuseIgnore(name string) error {
	hint := "valid"
	near := slices.DeleteFunc(preflight.Ignorable(), func(valid string) bool { return !natural.Resembles(strings.ToLower(name), valid) })
	if len(near) > 0 {
		hint = "did you mean " + strings.Join(near, " or ") + "? The valid"
	}
	return model.Problemf(model.Refused, "run option ignore: there is no finding %q that may be ignored; %s names are %s",
		name, hint, strings.Join(preflight.Ignorable(), ", "))
}
