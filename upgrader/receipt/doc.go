// Package receipt builds the receipt of an ended upgrade: who approved it, what each member
// received, and what clients noticed. The leader signs it for the cluster. Receipts never change or
// delay an upgrade.
package receipt
