package metrics

import (
	"strconv"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// requests counts HTTP requests.
type requests struct {
	total    *prometheus.CounterVec
	took     *prometheus.HistogramVec
	inFlight prometheus.Gauge
}

func newRequests() *requests {
	return &requests{
		total: prometheus.NewCounterVec(prometheus.CounterOpts{Name: "theseus_http_requests_total",
			Help: "Completed requests, by route."}, []string{"method", "route", "code"}),
		took: prometheus.NewHistogramVec(prometheus.HistogramOpts{Name: "theseus_http_request_duration_seconds",
			Help: "Time to send the complete response to a request.", Buckets: []float64{.005, .025, .1, .5, 2.5, 10}}, []string{"method", "route"}),
		inFlight: prometheus.NewGauge(prometheus.GaugeOpts{Name: "theseus_http_requests_in_flight",
			Help: "Requests in flight."}),
	}
}

// Began counts the start of a request.
func (r *requests) Began() { r.inFlight.Inc() }

// Ended counts a response. Method and route come from a fixed set.
func (r *requests) Ended(method, route string, status int, took time.Duration) {
	r.inFlight.Dec()
	r.total.WithLabelValues(method, route, strconv.Itoa(status)).Inc()
	r.took.WithLabelValues(method, route).Observe(took.Seconds())
}
