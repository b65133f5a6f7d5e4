// Package autostart runs on the leader. It starts a scheduled upgrade when its time comes, or
// records why it could not. Times and windows use the wall clock; see package schedule. The
// decisions are in table.go.
package autostart
