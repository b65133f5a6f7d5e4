package datadir

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/theseusd/theseus/internal/os/durable"
)

// voteFile says whether a peers file has given the member a vote. It exists until the member's record agrees.
const voteFile = "recovered-vote"

// NoteRecoveredVote saves whether a peers file has made the member in dir a voter.
func NoteRecoveredVote(dir string, voter bool) error {
	return durable.WriteBytes(filepath.Join(dir, voteFile), 0o644, []byte(strconv.FormatBool(voter)))
}

// RecoveredVote returns the value that NoteRecoveredVote has saved, if any.
func RecoveredVote(dir string) (voter, noted bool, err error) {
	raw, err := os.ReadFile(filepath.Join(dir, voteFile))
	if errors.Is(err, fs.ErrNotExist) {
		return false, false, nil
	}
	if err != nil {
		return false, false, err
	}
	voter, err = strconv.ParseBool(string(raw))
	return voter, err == nil, err
}

// ForgetRecoveredVote undoes NoteRecoveredVote.
func ForgetRecoveredVote(dir string) error { return durable.Remove(filepath.Join(dir, voteFile)) }
