// Package journal has the files from which a new process resumes a turn or a maintenance. Other releases read them too.
package journal

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"syscall"

	"github.com/theseusd/theseus/internal/os/durable"
)

// Dir is the directory of the journals.
type Dir string

// Read returns the zero value if the file does not exist. byHand is what an operator must do before deleting it.
func Read[T any](file, byHand string) (state T, err error) {
	raw, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return state, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &state)
	}
	if err != nil {
		return state, fmt.Errorf("read %s: %w; if it is damaged, %s and delete the file", file, err, byHand)
	}
	return state, nil
}

// Write replaces a file durably.
func Write[T any](file string, state T) error {
	raw, err := json.Marshal(state)
	if err != nil {
		return err
	}
	err = durable.WriteBytes(file, 0o600, raw)
	if errors.Is(err, syscall.ENOSPC) && writeInSpare(file, raw) == nil {
		return nil
	}
	return err
}
