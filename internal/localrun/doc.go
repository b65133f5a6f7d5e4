// Package localrun starts members on this machine, for `theseus demo` and the tests. It reserves
// ports, copies binaries, and kills the processes that are left at the end.
package localrun
