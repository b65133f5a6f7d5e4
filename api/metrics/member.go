package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
)

// member adds the metrics of this member and its process.
func (s scrape) member(o *memberState) {
	s.is("build_info", "Build information of the running theseusd.", "version", o.Self.Version, "image", o.Self.Image)
	ready := true
	for check, holds := range o.Checks() {
		s.flag("ready_check", "Whether a readiness condition holds; /readyz?verbose lists the conditions.", holds, "check", check)
		ready = ready && holds
	}
	s.flag("ready", "Whether this member is ready for requests, as reported by /readyz.", ready)
	s.span("out_of_service_seconds", "Time from this member's recorded restart until it served again, in the last upgrade or rollback.", o.downtime)
	for what, at := range o.Process.Certificates() {
		s.timestamp("certificate_expiry_timestamp_seconds", "Expiry time of a certificate.", at, "certificate", what)
	}
	s.gauge("http_connections", "Open client connections.", float64(o.Process.Connections()))
	s.add(prometheus.CounterValue, "log_lines_dropped_total", "Log lines dropped because the log was not read fast enough, or could not be written.", float64(o.Process.LostLines()), nil)
}

// disk adds this member's disk usage.
func (s scrape) disk(from Process) {
	size, err := from.Size()
	if err != nil {
		return // readiness reports the error
	}
	const name, help = "store_size_bytes", "Size of the files in the data directory."
	s.gauge(name, help, float64(size.Records), "part", "records")
	s.gauge(name, help, float64(size.Log), "part", "log")
	s.gauge(name, help, float64(size.Archives), "part", "archives")
	s.gauge("disk_free_bytes", "Free space on the file system of the data directory.", float64(size.Free))
	s.gauge("disk_size_bytes", "Size of the file system of the data directory.", float64(size.Disk))
}
