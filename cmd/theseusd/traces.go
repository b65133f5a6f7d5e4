package main

import (
	"context"
	"time"

	"github.com/theseusd/theseus/cmd/theseusd/internal/otlp"
	"github.com/theseusd/theseus/internal/trace"
)

// spansLimit is how long a process that ends serves on, or takes longer, for a collector that is slow.
const spansLimit = 200 * time.Millisecond

// openTraces has spans sent to a collector, if there is one. They are sent until this process is no more.
func (d *daemon) openTraces(context.Context) error {
	if d.conf.Traces.URL == "" {
		return nil
	}
	d.spans = otlp.New(otlp.Config{URL: d.conf.Traces.URL, Header: d.conf.Traces.Header, Log: d.log, Process: []trace.Attribute{
		{Key: "service.name", Value: "theseusd"}, {Key: "service.version", Value: version}, {Key: "service.instance.id", Value: d.conf.Name}}})
	d.traces = &trace.Recorder{Take: d.spans.Take, Ratio: d.conf.Traces.Ratio}
	go d.spans.Run(context.Background())
	return nil
}

// sendSpans has the collector take what was recorded so far, for spansLimit at most.
func (d *daemon) sendSpans() {
	ctx, cancel := context.WithTimeout(context.Background(), spansLimit)
	defer cancel()
	d.spans.Flush(ctx)
}
