// Package wal is a write-ahead log of numbered entries. A batch of any size costs one write and one
// sync.
//
// An entry survives a crash once Append has returned. A torn write is recognized, and was never
// acknowledged. Any other corruption is an error.
package wal
