// Package health reports whether this member can take part in an upgrade: its store must work, it
// must be a working part of the cluster, and its main loop must be running. It answers peer.Ask and
// emits the main loop's heartbeats.
package health
