// Package plan finds the sequence of upgrades that takes a cluster to a later version, and the
// preparations for the first one. It is pure.
package plan
