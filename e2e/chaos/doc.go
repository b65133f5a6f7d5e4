// Command chaos upgrades clusters while injecting faults. Each run draws a fault and its timing
// from the seed, upgrades three members under load, removes the fault, and checks the invariants
// below. It exits 0 only if all runs pass. CONTRIBUTING.md says how to run it.
//
// trial.go takes every run from start to verdict. Its subject is a cluster of processes (cluster.go) or a
// set of hosts (host.go), each with its invariants in *_checks.go. kinds.go lists the kinds of run, and inject.go
// and host_inject.go inject their faults. Runs have their own namespaces (world.go), so they leave nothing behind.
//
// # Kinds
//
//   - Processes: crash, kill, storm (50 kills), freeze, clock (amd64 only).
//   - Packages: bad-build, bad-elf, flip (one byte changes).
//   - Network: partition, slow-link.
//   - Disks: disk-full, power (internal/testrig/lossyfs drops unsynced writes).
//   - The log: tail, compaction, log-full. A former leader returns with uncommitted entries.
//   - Requests: starts, delete, control (pause, resume, rollback).
//   - Services: service-fault (one of the above), service-crash (also without a quorum),
//     service-reboot, service-bad, service-one-way.
//   - Restarts, hops and waves: restart, hops, wave, service-restart, service-hops, service-wave.
//   - Hosts: host-patch (harmless, with a restart, with a reboot, or broken), host-reboot,
//     host-maintenance (also with --stop, and against a second one or a patch), host-estate,
//     host-undo (a broken update, which no host may keep), host-outage, host-teams.
//   - Other: data (a fault during a migration), mixed.
//
// # Invariants
//
// Every run must end completed, failed with a reason, or deleted, with all members serving an allowed
// binary and equal records. A good build must finish when started again. Two members never restart at
// once. Reads and writes are linearizable (checked with github.com/anishathalye/porcupine), and each
// migrated item moves once. Finally each member is stopped in turn, and the others must accept a write.
//
// A service must end healthy and undrained, with the version of its files, with every write that it
// acknowledged, and never reverted after its point of no return.
//
// # Restarts, hops and waves
//
// These kinds (turn_*.go) inject up to three faults, one at a time. They kill the CLI, or they kill, freeze or
// cut off the holder of a turn, the leader or a follower. Waves have five hosts, of which two may be out.
// Half of the service restarts go in waves too.
//
// Hooks and manifest commands record each turn in a file. No turn begins with more hosts unavailable than
// allowed, and every turn ends. Each process starts once per restart or hop, with the versions in order. A
// kill of its member explains one more start, and a failure or rollback two. The command fails only after
// a fault, and succeeds when it is repeated.
//
// # Hosts
//
// The host kinds run on three Debian hosts with systemd, while clients write to the registered service
// kv. They kill theseusd or its helper, cut power or a link, take the quorum away, or pause the run: at
// a step of a turn, inside a hook or dpkg, or after a delay. A power cut here loses no unsynced write.
//
// A run must complete, or fail with a reason and complete on a retry. Two hosts are never out at once, a
// host reboots at most once, and a broken update reaches at most one host. In the end every host is
// healthy, undrained and up to date, with a consistent dpkg, no replaced file in use, and every
// acknowledged write.
//
// The kind host-estate (estate.go) starts two or three runs and one or two maintenances at once, under the same
// faults. Its six hosts form four overlapping clusters of services that only write events. By these events, no
// cluster exceeds its budget, no two voters reboot or are in maintenance at once, and no run works on a host in
// maintenance. Each run does its work on its own hosts only. It may fail once, after the fault and with a reason.
//
// The kind host-outage (outage.go) ships a release with an offline migration, which may fail, or whose build may
// exit at its start. A job whose hold a person replaces, or a writer that no host sees, may take a write meanwhile.
// A run that calls a person takes one of the ways out. By the service's own records (lab.Till), no two attempts
// overlap, no instance runs beside one or on another schema, and no write is lost. After a rollback with consent,
// and for the unseen writer, a write may be in the named copy instead. In the end all hosts serve one
// version, without a hold.
//
// The kind host-teams (teams*.go) runs only if it is named. Five pipelines make ten releases each at once, with bad builds,
// returns, an outage and a backfill, while the hosts are patched and rebooted, and Theseus is upgraded. Run 1 has no fault,
// and every other has twelve. No pipeline names another's upgrade. Each host starts exactly the versions that were asked for,
// so no good release is reverted. No instance runs on data of another format, and no write is lost. Except in the outage,
// one instance of a service is drained at a time, and without faults every write is taken.
//
// Consecutive runs share their hosts, so a failure that RUN=n does not repeat may need RUNS=n.
package main
