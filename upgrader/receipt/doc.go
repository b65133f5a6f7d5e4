// Package receipt builds the receipt of an ended upgrade: who approved it, what each member
// received, and what clients noticed. The leader signs it for the cluster. Receipts never change or
// delay an upgrade.
//
// impact*.go measures what clients notice, and timeline.go records the upgrade as a trace.
package receipt
