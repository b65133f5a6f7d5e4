// Package report renders the upgrade record for users: the tracking profile, current waits and
// their remedies, migration progress, cluster issues, and past upgrades. It only formats a
// ledger.Picture or a view of the records.
package report
