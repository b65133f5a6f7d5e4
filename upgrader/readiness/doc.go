// Package readiness decides whether a cluster is ready for an upgrade. It has every member check
// its host, run the trial run and estimate the migrations, then evaluates the results together with
// the records. The check, start, plan and stage operations share it. It changes nothing.
package readiness
