// Package live draws the progress of an upgrade on the last lines of a terminal, once a second.
// It changes no terminal mode, so nothing has to be restored when the process ends.
package live
