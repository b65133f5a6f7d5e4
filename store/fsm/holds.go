package fsm

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
	"github.com/theseusd/theseus/store/export"
)

// The commands of blackouts and alerts.
const (
	OpBlackoutPut    Op = "blackout.put"
	OpBlackoutDelete Op = "blackout.delete"
	OpAlertsPut      Op = "alerts.put"
	OpAlertsDelete   Op = "alerts.delete"
	OpAlertsSeen     Op = "alerts.seen"
)

// BlackoutPut adds or replaces a blackout. It returns ErrInvalid at the limit.
type BlackoutPut struct {
	Blackout lease.Blackout `json:"blackout"`
}

// AlertsPut adds or replaces a source of alerts. It returns ErrInvalid at the limit.
type AlertsPut struct {
	Source lease.AlertSource `json:"source"`
	Server model.AlertServer `json:"server"`
}

// AlertsSeen stores a source's answers, unless it has been set again since SetAt.
type AlertsSeen struct {
	Name  string           `json:"name"`
	SetAt string           `json:"set-at"`
	Seen  lease.AlertsSeen `json:"seen"`
}

// HoldRef names the blackout or the source of alerts to delete.
type HoldRef struct {
	Name string `json:"name"`
}

var keyHolds = []byte("holds")

func alertServerKey(name string) []byte { return []byte("alert-server/" + name) }

// Holds returns the blackouts and the sources of alerts.
func (v *View) Holds() (lease.HoldRecord, error) {
	r, _, err := get[lease.HoldRecord](v.tx, bucketRecords, keyHolds)
	return r, err
}

// AlertServer returns the secrets of a source of alerts. They are empty after a restore.
func (v *View) AlertServer(name string) (model.AlertServer, error) {
	s, _, err := get[model.AlertServer](v.tx, bucketRecords, alertServerKey(name))
	return s, err
}

// AlertServers returns the secrets of all sources.
func (v *View) AlertServers() ([]model.AlertServer, error) {
	return listPrefix[model.AlertServer](v.tx, bucketRecords, alertServerKey(""))
}

func changeHolds(e entry, change func(*lease.HoldRecord) error) error {
	r, err := NewView(e.tx).Holds()
	if err != nil {
		return err
	}
	if err := change(&r); err != nil {
		return err
	}
	return e.put(bucketRecords, keyHolds, r)
}

func putBlackout(e entry, c BlackoutPut) error {
	return changeHolds(e, func(r *lease.HoldRecord) error {
		if !r.PutBlackout(c.Blackout, e.at) {
			return ErrInvalid
		}
		return nil
	})
}

func deleteBlackout(e entry, c HoldRef) error {
	return changeHolds(e, func(r *lease.HoldRecord) error {
		if !r.RemoveBlackout(c.Name, e.at) {
			return ErrNotFound
		}
		return nil
	})
}

func putAlerts(e entry, c AlertsPut) error {
	name := c.Source.Name
	err := changeHolds(e, func(r *lease.HoldRecord) error {
		r.Sources = slices.DeleteFunc(r.Sources, func(s lease.AlertSource) bool { return s.Name == name })
		if len(r.Sources) >= lease.SourceLimit || len(alertServerKey(name)) > keyLimit {
			return ErrInvalid
		}
		r.Sources = append(r.Sources, c.Source)
		slices.SortFunc(r.Sources, func(a, b lease.AlertSource) int { return cmp.Compare(a.Name, b.Name) })
		return nil
	})
	if err != nil || c.Server.URL == "" {
		return err
	}
	if err := put(e.tx, bucketRecords, alertServerKey(name), c.Server); err != nil {
		return err
	}
	return closeGap(e, model.GapAlerts, name)
}

func deleteAlerts(e entry, c HoldRef) error {
	err := changeHolds(e, func(r *lease.HoldRecord) error {
		if r.Source(c.Name) == nil {
			return ErrNotFound
		}
		r.Sources = slices.DeleteFunc(r.Sources, func(s lease.AlertSource) bool { return s.Name == c.Name })
		return nil
	})
	if err != nil {
		return err
	}
	if err := e.tx.Bucket(bucketRecords).Delete(alertServerKey(c.Name)); err != nil {
		return err
	}
	return closeGap(e, model.GapAlerts, c.Name)
}

func noteAlerts(e entry, c AlertsSeen) error {
	return changeHolds(e, func(r *lease.HoldRecord) error {
		s := r.Source(c.Name)
		if s == nil || s.SetAt != c.SetAt {
			return ErrConflict
		}
		s.Seen = c.Seen
		return nil
	})
}

// restoreHold adds a backup's blackout or source, unless the new cluster has one of that name. It ignores the limits, since a
// restore must lose none.
func restoreHold(e entry, s export.Setting) error {
	if s.Blackout == nil && s.Alerts == nil {
		return nil
	}
	return changeHolds(e, func(r *lease.HoldRecord) error {
		if s.Blackout != nil && r.Blackout(s.Blackout.Name) == nil {
			r.Blackouts = append(r.Blackouts, lease.Blackout{Blackout: *s.Blackout, By: s.By})
		}
		if s.Alerts != nil && r.Source(s.Alerts.Name) == nil {
			unknown := lease.AlertsSeen{Error: "a backup has no URL", Since: e.at}
			r.Sources = append(r.Sources, lease.AlertSource{AlertSource: *s.Alerts, By: s.By, SetAt: e.at, Seen: unknown})
		}
		return nil
	})
}

func (c BlackoutPut) describe() string {
	b := c.Blackout
	text := fmt.Sprintf("set the blackout %s on %s from %s until %s: %s", b.Name, cmp.Or(b.On, "all hosts"), b.From, b.Until, b.Reason)
	return strings.TrimSuffix(text, ": ")
}

func (c AlertsPut) describe() string {
	return fmt.Sprintf("set the alerts %s on %s: %s", c.Source.Name, cmp.Or(c.Source.On, "all hosts"), c.Source.Query)
}
