package metrics

import (
	"github.com/prometheus/client_golang/prometheus"
)

// member adds the metrics of this member and its process.
func (s scrape) member(o *memberState) {
	s.is("build_info", "The theseusd that runs.", "version", o.Self.Version, "image", o.Self.Image)
	ready := true
	for check, holds := range o.Checks() {
		s.flag("ready_check", "Whether a condition of being ready holds, as /readyz?verbose names them.", holds, "check", check)
		ready = ready && holds
	}
	s.flag("ready", "Whether this member should be sent requests, as /readyz.", ready)
	s.span("out_of_service_seconds", "From when this member recorded that it restarts for the last upgrade or rollback until it served again.", o.downtime)
	for what, at := range o.Process.Certificates() {
		s.timestamp("certificate_expiry_timestamp_seconds", "When a certificate expires.", at, "certificate", what)
	}
	s.gauge("http_connections", "Open connections of clients.", float64(o.Process.Connections()))
	s.add(prometheus.CounterValue, "log_lines_dropped_total", "Lines that the log lacks because it was not read fast enough, or could not be written.", float64(o.Process.LostLines()), nil)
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
