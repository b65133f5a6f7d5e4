// Package recovery restores a cluster that has permanently lost a majority of its members. An
// operator lists the survivors in a file, and each survivor adopts that configuration before it
// starts Raft. The survivor with the most complete log becomes leader, so no surviving entry is
// lost.
package recovery
