// Package timeline records an upgrade as one trace, with spans for its phases, each member's turn,
// and the steps of a turn. Times and span IDs are derived from the record, so a process can
// continue the spans that began before its re-execution.
package timeline
