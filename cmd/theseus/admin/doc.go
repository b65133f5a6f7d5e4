// Package admin implements the commands that belong to no job: status, logs, members, backups, the audit trail, jobs,
// profiles and notifications. Each is in a file of its name.
package admin
