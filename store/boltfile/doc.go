// Package boltfile opens bbolt files for the store. A new file gets its name only when it is complete. A
// damaged file returns an error where bbolt would panic. A file that is no longer needed is closed once its
// last reader is done.
package boltfile
