// Package datadir reads the state of a data directory before its store is open: the member's
// identity, and whether it is waiting to join or was removed.
//
// It also moves the member's data aside, before joining another cluster (SetAside) or before
// copying the others' records (Resync). Both record their intent before moving the first file, so
// they resume after a crash.
package datadir
