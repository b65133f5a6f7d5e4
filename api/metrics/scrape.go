package metrics

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// scrape collects the metrics of one response.
type scrape struct {
	out chan<- prometheus.Metric
}

// gauge adds a gauge. labels alternates names and values.
func (s scrape) gauge(name, help string, value float64, labels ...string) {
	s.add(prometheus.GaugeValue, name, help, value, labels)
}

func (s scrape) add(kind prometheus.ValueType, name, help string, value float64, labels []string) {
	var names, values []string
	for i := 0; i < len(labels); i += 2 {
		names, values = append(names, labels[i]), append(values, labels[i+1])
	}
	s.out <- prometheus.MustNewConstMetric(prometheus.NewDesc("theseus_"+name, help, names, nil), kind, value, values...)
}

// flag adds 1 for yes and 0 for no.
func (s scrape) flag(name, help string, is bool, labels ...string) {
	value := 0.0
	if is {
		value = 1
	}
	s.gauge(name, help, value, labels...)
}

// number adds a gauge, unless n is 0, which means unknown.
func (s scrape) number(name, help string, n uint64) {
	if n > 0 {
		s.gauge(name, help, float64(n))
	}
}

// is adds an info metric, whose value is always 1.
func (s scrape) is(name, help string, labels ...string) { s.gauge(name, help, 1, labels...) }

// timestamp adds a timestamp, if it is known.
func (s scrape) timestamp(name, help string, at time.Time, labels ...string) {
	if !at.IsZero() {
		s.gauge(name, help, float64(at.UnixMilli())/1000, labels...)
	}
}

// span adds a duration, if it is known.
func (s scrape) span(name, help string, took time.Duration, labels ...string) {
	if took > 0 {
		s.gauge(name, help, took.Seconds(), labels...)
	}
}
