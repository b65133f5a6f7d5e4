// Package metrics exposes a member's Prometheus metrics, which docs/reference/metrics.md lists.
//
// An unknown value is omitted, not reported as 0. A scrape uses only local state, so it works even
// when the rest of the cluster is down.
package metrics
