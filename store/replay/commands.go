package replay

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/raftlog"
)

// A file of commands is what one version has applied and another is to apply to
// a copy of the records: JSON, a fileHead and then a fileEntry for each. See
// docs/dev/protocol.md.
const fileVersion = 1

type fileHead struct {
	V     int    `json:"v"`
	After uint64 `json:"after"` // the index of the copy that the commands follow
	Each  bool   `json:"each,omitempty"`
}

type fileEntry struct {
	Index  uint64 `json:"index"`
	Data   []byte `json:"data"` // as in the log
	Sample bool   `json:"sample,omitempty"`
}

// Commands is a list of commands in the order of their indexes, for a replay.
type Commands struct {
	After   uint64
	each    bool // digest the records after each of them: they are few, and so are the records
	entries []fileEntry
}

// Count is how many commands there are.
func (c *Commands) Count() int { return len(c.entries) }

// Log is what commands are read from.
type Log interface {
	// Commands hands out the commands after an index, up to another, in their order.
	Commands(after, through uint64, each func(index uint64, data []byte) error) error
}

// Since reads the commands applied after an index, up to another, of limit bytes at most:
// from the log, and those that are retained of it.
func Since(log Log, after, through uint64, limit int) (*Commands, error) {
	c, size := &Commands{After: after}, 0
	err := log.Commands(after, through, func(index uint64, data []byte) error {
		if size += len(data); size > limit {
			return raftlog.ErrTooMuch
		}
		c.entries = append(c.entries, fileEntry{Index: index, Data: data})
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("commands after %d: %w", after, err)
	}
	return c, nil
}

// Name is the type of command number i, from 0, and its index.
func (c *Commands) Name(i int) string {
	return fmt.Sprintf("%s at index %d", nameOf(c.entries[i].Data), c.entries[i].Index)
}

// Sampled is c and then, as if they had come after index through, the samples.
func (c *Commands) Sampled(through uint64, samples []fsm.Command) *Commands {
	all := &Commands{After: c.After, entries: append([]fileEntry{}, c.entries...)}
	for i, s := range samples {
		all.entries = append(all.entries, fileEntry{Index: through + 1 + uint64(i), Data: s.Encode(), Sample: true})
	}
	return all
}

// WriteFile writes the file that ReadCommands reads. It is not synced: like the copy that the
// commands are for, it does not outlive a crash of the machine.
func (c *Commands) WriteFile(path string) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err == nil {
		err = errors.Join(c.write(f), f.Close())
	}
	if err != nil {
		return fmt.Errorf("write commands to %s: %w", path, err)
	}
	return nil
}

func (c *Commands) write(to io.Writer) error {
	w := bufio.NewWriter(to)
	e := json.NewEncoder(w)
	if err := e.Encode(fileHead{V: fileVersion, After: c.After, Each: c.each}); err != nil {
		return err
	}
	for _, one := range c.entries {
		if err := e.Encode(one); err != nil {
			return err
		}
	}
	return w.Flush()
}

// ReadCommands reads what WriteFile wrote, perhaps of another version.
func ReadCommands(path string) (*Commands, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("read commands: %w", err)
	}
	defer f.Close()
	c, err := readCommands(bufio.NewReader(f))
	if err != nil {
		return nil, fmt.Errorf("read commands from %s: %w", path, err)
	}
	return c, nil
}

func readCommands(r io.Reader) (*Commands, error) {
	d := json.NewDecoder(r)
	d.DisallowUnknownFields()
	var head fileHead
	if err := d.Decode(&head); err != nil {
		return nil, err
	}
	if head.V != fileVersion {
		return nil, fmt.Errorf("they have version %d, this program reads version %d", head.V, fileVersion)
	}
	c := &Commands{After: head.After, each: head.Each}
	for {
		var one fileEntry
		err := d.Decode(&one)
		if errors.Is(err, io.EOF) {
			return c, nil
		}
		if err != nil {
			return nil, err
		}
		c.entries = append(c.entries, one)
	}
}

// nameOf is the type of a command, even of one that cannot be read strictly.
func nameOf(data []byte) string {
	var c struct {
		Op fsm.Op `json:"op"`
	}
	if json.Unmarshal(data, &c) != nil || c.Op == "" {
		return "a command"
	}
	return "command " + string(c.Op)
}

// Data is command number i, from 0, as it is in the log.
func (c *Commands) Data(i int) []byte { return c.entries[i].Data }
