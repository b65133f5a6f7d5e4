// Package export defines the files that leave a cluster, and that can be verified without one. By the start of the
// files' names: audit is the audit trail, backup a backup, and receipt the signed receipt of a run.
//
// Package fsm calls some of this when it applies a command: it chains audit lines by AuditDigest and AuditKept, and
// checks the records of a restore. Its warning about edits holds for those parts.
package export
