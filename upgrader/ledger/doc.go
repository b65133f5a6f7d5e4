// Package ledger is the only access path to the upgrade record. It reads the record and its context
// as one consistent Picture, and proposes the commands that change it. Code that decides, acts or
// reports uses a Picture instead of the store.
package ledger
