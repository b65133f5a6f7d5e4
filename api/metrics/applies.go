package metrics

import "github.com/prometheus/client_golang/prometheus"

func newApplies() *prometheus.CounterVec {
	applies := prometheus.NewCounterVec(prometheus.CounterOpts{Name: "theseus_estate_applies_total",
		Help: "Estate files that this member was asked to apply, without dry runs."}, []string{"result"})
	for _, result := range []string{"changed", "unchanged", "failed"} {
		applies.WithLabelValues(result) // increase() misses the first step of a series that does not begin at 0
	}
	return applies
}

// Applied counts a request to apply an estate file.
func (r *Registry) Applied(changes int, err error) {
	result := "unchanged"
	switch {
	case err != nil:
		result = "failed"
	case changes > 0:
		result = "changed"
	}
	r.applies.WithLabelValues(result).Inc()
}
