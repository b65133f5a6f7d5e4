// Package cleanup reconciles this member's disk with the upgrade record. It deletes binaries and
// packages that the record no longer refers to, and installs the CLI that matches the running
// release. It never changes the record.
package cleanup
