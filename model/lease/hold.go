package lease

import (
	"slices"
	"time"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/label"
	"github.com/theseusd/theseus/model/spec"
)

// The code in hold*.go has the record of the blackouts and the alerts, and says which turns they keep from beginning. It is pure.

// HoldRecord holds the blackouts and the sources of alerts. It has no secrets.
type HoldRecord struct {
	Blackouts []Blackout `json:"blackouts,omitempty"`
	// Past holds the elapsed parts of the blackouts that were changed or removed, so that their windows do not count as missed.
	Past    []Blackout    `json:"past,omitempty"`
	Sources []AlertSource `json:"sources,omitempty"`
}

// Empty reports whether nothing can hold a turn.
func (r HoldRecord) Empty() bool { return len(r.Blackouts)+len(r.Sources) == 0 }

// RunHold is the effect of one blackout or source on a run. Its times are RFC 3339.
type RunHold struct {
	Cause model.WaitCause
	Name  string   // of the blackout or the source
	Hosts []string // the IDs of the waiting hosts that it holds
	First []string // the IDs of the first hosts that the alerts are on
	Since string
	Until string   // "" for alerts
	Why   string   // follows "waits for"
	IDs   []string // for model.Options.Alerts, which a receipt shows
}

// Finding returns the name with which --ignore lifts the hold.
func (h RunHold) Finding() string {
	if h.Cause == model.WaitBlackout {
		return model.IgnoreBlackout
	}
	return model.IgnoreAlerts
}

// MatchingHosts returns those of some hosts that a selector matches. "" matches all.
func MatchingHosts(e Estate, selector string, ids []string) (matching []string) {
	for _, id := range ids {
		if selector == "" || label.Matches(selector, e.Members[id], e.Labels[id]) {
			matching = append(matching, id)
		}
	}
	return matching
}

// Of returns the holds on the hosts that have yet to begin their turns in a run. An undo and a rollback have none.
func (r HoldRecord) Of(up *model.Upgrade, e Estate, now time.Time) (all []RunHold) {
	if r.Empty() || up.Rollback != "" || up.Archive.Hosts != nil && up.Archive.Hosts.Undo {
		return nil
	}
	var waiting []string
	for _, row := range up.Members {
		if row.Step == model.StepWaiting && !slices.Contains(waiting, row.ID) {
			waiting = append(waiting, row.ID)
		}
	}
	if !e.MixesVersions(up) && !slices.Contains(up.Options.Ignore, model.IgnoreBlackout) {
		all = r.BlackoutsOn(waiting, e, now)
	}
	for _, s := range r.Sources {
		h := s.hold(up.Options.Alerts, bakeStart(up, e, s.On))
		h.Hosts = MatchingHosts(e, s.On, waiting)
		h.First = MatchingHosts(e, s.On, firstHosts(up))
		if len(h.First) > 0 { // the others would get the updates that may have caused it
			h.Hosts = waiting
		}
		if h.Cause != "" && len(h.Hosts) > 0 {
			all = append(all, h)
		}
	}
	return all
}

func firstHosts(up *model.Upgrade) []string {
	if order := up.Archive.Hosts; order != nil && order.Scheduled != nil {
		return slices.Concat(up.Options.First, order.Scheduled.First)
	}
	return up.Options.First
}

// bakeStart returns when a run's last first host was done, or "" unless a host of a selector bakes.
func bakeStart(up *model.Upgrade, e Estate, selector string) (start string) {
	if !spec.Baking(up) || len(MatchingHosts(e, selector, up.Options.First)) == 0 {
		return ""
	}
	for _, row := range spec.FirstHosts(up) {
		start = max(start, row.Since)
	}
	return start
}

// AcceptedAlerts returns the model.Options.Alerts with which a run passes these holds too.
func AcceptedAlerts(o model.Options, holds []RunHold) []string {
	ids := slices.Clone(o.Alerts)
	for _, h := range holds {
		ids = append(ids, h.IDs...)
	}
	return ids[max(0, len(ids)-SourceLimit*(2*SeriesLimit+1)):]
}
