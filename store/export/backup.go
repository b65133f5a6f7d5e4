package export

import (
	"bufio"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"hash"
	"io"

	"github.com/theseusd/theseus/model"
)

// The code in backup*.go defines the backup format. A backup consists of JSON lines: a header, one line
// per record in storage order, and a trailer with the record count and the SHA-256 of all preceding
// bytes. It can be verified without a store.

const (
	// BackupFormat is the only backup format so far.
	BackupFormat = 1
	// KeyLimit bounds the key of a record, which is a name in the store.
	KeyLimit = 1024
	// lineLimit bounds a line, far above the largest record that a command can make.
	lineLimit = 64 << 20
)

// The kinds of records that a backup holds.
const (
	History    = "history"
	Migrations = "history-of-data" // see MigrationsKey; from protocol level 12 on
	Withheld   = "host-blocklist"
	Settings   = "host-config" // see Setting
	Evidence   = "host-evidence"
	Profiles   = "profiles"
	Users      = "users"
)

// RecordKinds returns the record kinds in the order in which a backup holds them.
func RecordKinds() []string {
	return []string{History, Migrations, Withheld, Settings, Evidence, Profiles, Users}
}

// Record is one record: a line of a backup.
type Record struct {
	Bucket string          `json:"bucket"`
	Key    []byte          `json:"key"`
	Value  json.RawMessage `json:"value"`
}

// Place returns the record's sort key, which is also its key in the store until a restore is committed.
func (r Record) Place() []byte {
	return append([]byte(r.Bucket+"\x00"), r.Key...)
}

// Digest adds r to a digest of records. Each part is length-prefixed, so that the encoding is unambiguous.
func (r Record) Digest(sum hash.Hash) {
	for _, part := range [][]byte{r.Place(), r.Value} {
		sum.Write(binary.BigEndian.AppendUint64(nil, uint64(len(part))))
		sum.Write(part)
	}
}

type trailer struct {
	Records int    `json:"records"`
	SHA256  string `json:"sha256"`
}

// BackupWriter writes a backup. It keeps the first error, which Close returns.
type BackupWriter struct {
	to      *bufio.Writer
	sum     hash.Hash
	records int
	err     error
}

// NewBackupWriter starts a backup by writing its header.
func NewBackupWriter(w io.Writer, h model.BackupHeader) *BackupWriter {
	b := &BackupWriter{to: bufio.NewWriter(w), sum: sha256.New()}
	b.line(h)
	return b
}

// Add writes a record, which must sort after the previous one.
func (b *BackupWriter) Add(r Record) error {
	b.records++
	b.line(r)
	return b.err
}

// Close ends the backup and returns the SHA-256 in its last line.
func (b *BackupWriter) Close() (sum string, err error) {
	sum = hex.EncodeToString(b.sum.Sum(nil))
	b.line(trailer{Records: b.records, SHA256: sum})
	if b.err == nil {
		b.err = b.to.Flush()
	}
	return sum, b.err
}

func (b *BackupWriter) line(v any) {
	if b.err != nil {
		return
	}
	raw, err := json.Marshal(v)
	if err != nil {
		b.err = fmt.Errorf("write the backup: %w", err)
		return
	}
	raw = append(raw, '\n')
	b.sum.Write(raw)
	_, b.err = b.to.Write(raw)
}
