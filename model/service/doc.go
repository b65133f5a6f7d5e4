// Package service has the rules of an upgrade of services. It does no I/O. pass*.go covers the passes of a run, and
// dataplan.go where its migrations run. Package outage covers offline migrations.
package service
