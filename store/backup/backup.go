// Package backup is the earlier name of package backupfile.
//
// Deprecated: Use [backupfile].
package backup

import (
	"io"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/backupfile"
)

const (
	// Format is [backupfile.Format].
	Format = backupfile.Format
	// PlaceLimit is [backupfile.KeyLimit], which no longer counts the bucket's name.
	PlaceLimit = backupfile.KeyLimit
)

// The kinds of records in a backup.
const (
	History  = backupfile.History
	Profiles = backupfile.Profiles
	Users    = backupfile.Users
)

type (
	// Record is [backupfile.Record].
	Record = backupfile.Record
	// Writer is [backupfile.Writer].
	Writer = backupfile.Writer
)

// Kinds calls [backupfile.Kinds].
func Kinds() []string { return backupfile.Kinds() }

// NewWriter calls [backupfile.NewWriter].
func NewWriter(w io.Writer, h model.BackupHeader) *Writer { return backupfile.NewWriter(w, h) }

// Read calls [backupfile.Read].
func Read(r io.Reader, f func(model.BackupHeader, Record) error) (model.BackupContents, error) {
	return backupfile.Read(r, f)
}

// Peek calls [backupfile.Peek].
func Peek(r io.ReaderAt, size int64) (h model.BackupHeader, sum string, err error) {
	return backupfile.Peek(r, size)
}
