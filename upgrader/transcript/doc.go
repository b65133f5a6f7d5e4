// Package transcript joins an upgrade's transcript with its events (step, leader and phase changes),
// and adds the cluster's state at each line.
package transcript
