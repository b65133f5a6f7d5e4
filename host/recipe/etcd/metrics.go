package etcd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"

	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// gauges holds the labels of each series whose value is 1, by the name of its metric. etcd states facts in that form.
// Prometheus's own parser would link protobuf's runtime into the CLI.
type gauges map[string][]string

var (
	seriesOfOne = lazyregexp.New(`^(\w+)(\{.*\})? 1( \d+)?$`)
	labelPair   = lazyregexp.New(`(\w+)="((?:[^"\\]|\\.)*)"`)
)

func (c *client) metrics(ctx context.Context) (gauges, error) {
	ctx, cancel := c.in.Request(ctx)
	defer cancel()
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, c.metricsURL+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	r.Header.Set("Accept-Encoding", "identity") // saves etcd's CPU
	web := &http.Transport{}
	if r.URL.Scheme == "https" {
		if web.TLSClientConfig, err = c.tls.Config(r.URL.Hostname()); err != nil {
			return nil, err
		}
	}
	answer, err := (&http.Client{Transport: web}).Do(r)
	if err != nil {
		return nil, err
	}
	defer answer.Body.Close()
	if answer.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("/metrics answers %s", answer.Status)
	}
	return readGauges(answer.Body)
}

func readGauges(r io.Reader) (gauges, error) {
	all := gauges{}
	lines := bufio.NewScanner(r)
	for lines.Scan() {
		if m := seriesOfOne.FindStringSubmatch(lines.Text()); m != nil {
			all[m[1]] = append(all[m[1]], m[2])
		}
	}
	if err := lines.Err(); err != nil {
		return nil, fmt.Errorf("read /metrics: %w", err)
	}
	if len(all) == 0 {
		return nil, errors.New("/metrics does not answer with the metrics of etcd")
	}
	return all, nil
}

func (g gauges) has(metric string) bool { return len(g[metric]) > 0 }

// labels returns the values of a label in the series of a metric.
func (g gauges) labels(metric, name string) (values []string) {
	for _, series := range g[metric] {
		for _, pair := range labelPair.FindAllStringSubmatch(series, -1) {
			if pair[1] == name {
				values = append(values, pair[2])
			}
		}
	}
	return values
}
