// Package transcript parses an upgrade's transcript into events (step, leader and phase changes)
// and the cluster's state at each. The lines are stored as text and are never reworded. This is the
// only package that parses them.
package transcript
