package patch

import (
	"context"
	"errors"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/lease"
)

// Backing is the sign of life of the servers from which a server gets its series. Thanos warns of a lost Prometheus
// only until it drops that endpoint, and a receiver of remote writes never does.
type Backing struct {
	lease.Backing
	Alone     bool     // it depends on no other server, so its own answer is the sign of life
	Unsettled []string // the rules that are pending, or have not run yet
}

// SurveyBacking asks a server for its Backing. It counts only the rules whose alerts a query may select.
func SurveyBacking(ctx context.Context, s model.AlertServer, query string) (b Backing, err error) {
	ctx, cancel := context.WithTimeout(ctx, QueryTimeout)
	defer cancel()
	if b.Alone, err = standsAlone(ctx, s); b.Alone || err != nil {
		return b, err
	}
	targets, err := Firing(ctx, s, "count(up)")
	if err != nil && !errors.Is(err, ErrQuery) { // a proxy may allow only some queries
		return b, err
	}
	b.Targets = slices.Contains(targets, "{}") // a count has no labels
	// The rules that a Prometheus lists are its own.
	if itself, err := isPrometheus(ctx, s); itself || err != nil {
		return b, err
	}
	rules, err := alertingRules(ctx, s)
	selectors := slices.DeleteFunc(shapeOf(query).selectors, func(one selector) bool { return one.name != alertsMetric })
	for _, r := range rules {
		if isOwn(r.Name) || !r.fitsAny(selectors) {
			continue
		}
		b.Rules++
		if r.State == "pending" || r.Health == "unknown" {
			b.Unsettled = append(b.Unsettled, r.Name)
		}
	}
	return b, exceptNoList(err)
}

// fitsAny is also true without selectors.
func (r rule) fitsAny(selectors []selector) bool {
	return len(selectors) == 0 || slices.ContainsFunc(selectors, func(s selector) bool {
		_, possible := r.fits(s)
		return possible
	})
}
