// Package boltfile opens bbolt files for the store. A new file gets its name only when it is
// complete, a damaged file returns an error where bbolt would panic, and a retired file is closed
// after its last reader.
package boltfile
