package agent

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"

	"github.com/theseusd/theseus/internal/os/durable"
)

// stateFile is the content of a file that the agent keeps in the data directory.
type stateFile interface {
	journal | hostJournal | baseline
}

// readState returns the zero value if the file does not exist. byHand is what an operator must do before deleting it.
func readState[T stateFile](file, byHand string) (state T, err error) {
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

func writeState[T stateFile](file string, state T) error {
	raw, err := json.Marshal(state)
	if err != nil {
		return err
	}
	return durable.WriteBytes(file, 0o600, raw)
}
