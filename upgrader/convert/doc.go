// Package convert runs after an upgrade is completed, when no member can be rolled back any more.
// It raises the protocol level and converts Theseus's own records in batches. The decisions are in
// table.go, and the conversions are listed in store/fsm. For user data, see package migrate.
package convert
