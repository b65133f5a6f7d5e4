package logtail

import (
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

const crashLimit = 8 << 10 // bytes of a crash's output that are returned

// Recorded converts l to a model.LogLine. version is the version of the process that logged l.
func (l Line) Recorded(version string) model.LogLine {
	line := model.LogLine{Time: l.Time.UTC(), Version: version, Level: l.Level, Message: l.Message}
	for i := 0; i+1 < len(l.Data); i += 2 {
		line.Fields = append(line.Fields, model.LogField{Name: l.Data[i], Value: l.Data[i+1]})
	}
	return line
}

// Recent returns the lines later than after, oldest first, including those of earlier processes.
// The note says why some may be missing.
func (t *Tail) Recent(after time.Time) (lines []model.LogLine, note string) {
	d, inMemory, version := t.saved(), t.Lines(), ""
	if d != nil {
		version = d.version
		if lastError := d.lastError.Load(); lastError != nil {
			note = *lastError
		}
	}
	if d != nil && (len(inMemory) == 0 || inMemory[0].Time.After(after)) {
		var err error
		if lines, err = d.read(); err != nil {
			note = "the saved lines cannot be read: " + err.Error()
		}
		if i := slices.IndexFunc(lines, func(saved model.LogLine) bool {
			_, found := slices.BinarySearchFunc(inMemory, saved.Time, func(l Line, at time.Time) int { return l.Time.Compare(at) })
			return found
		}); i >= 0 {
			lines = lines[:i]
		}
	}
	for _, l := range inMemory {
		lines = append(lines, l.Recorded(version))
	}
	return slices.DeleteFunc(lines, func(l model.LogLine) bool { return !l.Time.After(after) }), note
}

// read parses the older and the current file. Any text between the JSON lines is the output of a crash.
func (d *disk) read() (lines []model.LogLine, err error) {
	var text []byte
	for _, path := range []string{d.path + olderSuffix, d.path} {
		raw, failed := os.ReadFile(path)
		if text = append(text, raw...); !errors.Is(failed, fs.ErrNotExist) {
			err = errors.Join(err, failed)
		}
	}
	var crash []byte
	for raw := range bytes.Lines(text) {
		if raw = bytes.TrimLeft(raw, "\x00"); !bytes.HasPrefix(raw, []byte("{")) { // a power cut may leave zeros
			crash = append(crash, raw[:min(len(raw), crashLimit-len(crash))]...)
			continue
		}
		var l model.LogLine
		if json.Unmarshal(raw, &l) != nil {
			continue // the line was truncated
		}
		if output := strings.TrimSpace(string(crash)); output != "" { // crash output has no timestamp, so place it just before the next line
			crashed := model.LogLine{Time: l.Time.Add(-time.Nanosecond), Level: "error", Message: "the previous process crashed",
				Fields: []model.LogField{{Name: "output", Value: output}}}
			if len(lines) > 0 {
				crashed.Version = lines[len(lines)-1].Version
			}
			lines = append(lines, crashed)
		}
		lines, crash = append(lines, l), nil
	}
	return lines, err
}
