// Package endings holds the records of real runs at the moments when an operator reads about them.
//
// TestEndings in e2e has recorded them, and its flag -record renews them. The CLI and the notifications render them into golden files.
package endings

import (
	"bytes"
	"compress/gzip"
	"embed"
	"encoding/json"
	"errors"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/model"
)

// Ending is a cluster's state at one moment.
type Ending[Picture any] struct {
	At       time.Time
	Picture  Picture // a ledger.Picture, which this folder may not import; the first of its Runs has ended
	Patching model.Patching
	Approval model.ApprovalList // empty unless the run waits for one
}

const suffix = ".json.gz"

//go:embed recorded
var recorded embed.FS

// Each runs a subtest for each ending. Its clock shows the time of that ending.
func Each[Picture any](t *testing.T, test func(t *testing.T, name string, e Ending[Picture])) {
	files, err := recorded.ReadDir("recorded")
	if err != nil {
		t.Fatal(err)
	}
	for _, file := range files {
		name := strings.TrimSuffix(file.Name(), suffix)
		t.Run(name, func(t *testing.T) {
			e, err := read[Picture](name)
			if err != nil {
				t.Fatal(err)
			}
			synctest.Test(t, func(t *testing.T) {
				time.Sleep(time.Until(e.At))
				test(t, name, e)
			})
		})
	}
}

func read[Picture any](name string) (e Ending[Picture], err error) {
	packed, err := recorded.ReadFile("recorded/" + name + suffix)
	if err != nil {
		return e, err
	}
	r, err := gzip.NewReader(bytes.NewReader(packed))
	if err != nil {
		return e, err
	}
	err = json.NewDecoder(r).Decode(&e)
	return e, err
}

// Write records an ending. root is the directory of the module.
func Write[Picture any](root, name string, e Ending[Picture]) error {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	encodeErr := json.NewEncoder(w).Encode(e)
	if err := errors.Join(encodeErr, w.Close()); err != nil {
		return err
	}
	return os.WriteFile(root+"/upgrader/report/endings/recorded/"+name+suffix, packed.Bytes(), 0o644)
}

// WantGolden compares a text with the file testdata/endings/NAME.txt, or with update writes that file.
func WantGolden(t *testing.T, name, text string, update bool) {
	t.Helper()
	file := "testdata/endings/" + name + ".txt"
	if update {
		if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(file)
	if err != nil || string(want) != text {
		t.Errorf("%s differs (error: %v); if that is intended, run the test with -update:\n%s", file, err, text)
	}
}

// WantOneScreen checks that a screen has at most 100 columns, and 24 lines apart from its table of updates.
func WantOneScreen(t *testing.T, screen string) {
	t.Helper()
	lines := 0
	inTable := false
	for line := range strings.Lines(strings.TrimSpace(screen)) {
		line = strings.TrimRight(line, " \n")
		if strings.HasPrefix(line, "LEFT OUT ") || line == "" {
			inTable = line != ""
		}
		if !inTable {
			lines++
		}
		if len(line) > 100 {
			t.Errorf("this line has more than 100 columns: %s", line)
		}
	}
	if lines > 24 {
		t.Errorf("the screen has %d lines:\n%s", lines, screen)
	}
}
