package main

import (
	"context"
	"time"

	"github.com/theseusd/theseus/internal/trace"
)

// spansLimit is how long a slow collector may delay an exit.
const spansLimit = 200 * time.Millisecond

// openTraces starts exporting spans if a collector is set. The export runs until the process ends.
func (d *daemon) openTraces(context.Context) error {
	if d.conf.Traces.URL == "" {
		return nil
	}
	d.spans = trace.NewExporter(trace.ExporterConfig{URL: d.conf.Traces.URL, Header: d.conf.Traces.Header, Log: d.log, Process: []trace.Attribute{
		{Key: "service.name", Value: "theseusd"}, {Key: "service.version", Value: version}, {Key: "service.instance.id", Value: d.conf.Name}}})
	d.traces = &trace.Recorder{Take: d.spans.Take, Ratio: d.conf.Traces.Ratio}
	go d.spans.Run(context.Background())
	return nil
}

// sendSpans flushes the recorded spans, for at most spansLimit.
func (d *daemon) sendSpans() {
	ctx, cancel := context.WithTimeout(context.Background(), spansLimit)
	defer cancel()
	d.spans.Flush(ctx)
}
