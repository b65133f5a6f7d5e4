// Package launch covers the start of a theseusd process: the arguments and environment that one process
// passes to the next, re-execution with inherited descriptors, supervisor detection, and transient startup
// failures.
package launch
