// Package launch covers the start of a theseusd process: the arguments and environment that one
// process passes to the next, re-execution with inherited descriptors, who restarts the daemon when
// it exits, and which startup failures are transient.
package launch
