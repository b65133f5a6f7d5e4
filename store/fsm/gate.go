package fsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"sync"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm/codec"
)

// ErrGate is returned for a command that the cluster version does not allow yet.
var ErrGate = errors.New("closed until the upgrade is completed")

// Gate returns an error if the cluster does not allow a command yet. The leader checks this before it
// proposes, since an older member could not read the entry.
func Gate(name Op, cluster model.Cluster) error { return gateIn(gates(), name, cluster) }

// gates caches the command table for Gate. Without the cache, building the table took most of the time of
// each iteration of the upgrade loop.
var gates = sync.OnceValue(ops)

func gateIn(table map[Op]op, name Op, cluster model.Cluster) error {
	row, known := table[name]
	if !known {
		return fmt.Errorf("command %q: not known to this version", name)
	}
	return row.gate("command "+string(name), cluster)
}

// older reports whether version a is lower than b. It returns false for an invalid version.
func older(a, b string) bool {
	one, err := semver.NewVersion(a)
	if err != nil {
		return false
	}
	other, err := semver.NewVersion(b)
	return err == nil && one.LessThan(other)
}

// gate returns an error if the cluster does not allow this command yet. The parameter what names the command
// in the error.
func (row op) gate(what string, cluster model.Cluster) error {
	if row.level > cluster.Level {
		return fmt.Errorf("%s needs protocol level %d, the cluster is at %d: %w", what, row.level, cluster.Level, ErrGate)
	}
	if row.since == "" {
		return nil
	}
	at, err := semver.NewVersion(cluster.Version)
	if err != nil {
		return fmt.Errorf("cluster version %q: %w", cluster.Version, err)
	}
	since, err := semver.NewVersion(row.since)
	if err != nil {
		return fmt.Errorf("%s: since %q: %w", what, row.since, err)
	}
	if at.LessThan(since) {
		return fmt.Errorf("%s needs cluster version %s, it is %s: %w", what, row.since, cluster.Version, ErrGate)
	}
	return nil
}

// carrier is a command body that wraps another command.
type carrier interface {
	// carried returns the wrapped command, if any, or an error if that command cannot be wrapped.
	carried() (name Op, body json.RawMessage, err error)
}

// gated is a command body with values that older members can decode, but would misread.
type gated interface {
	gate(cluster model.Cluster) error
}

// Gate returns an error unless every member can read the whole log entry, including a wrapped command. It
// does not read the records, so entries committed in the meantime cannot change the result.
func (t Table) Gate(data []byte, cluster model.Cluster) error {
	if IsChunk(data) {
		_, err := DecodeChunk(data)
		return err
	}
	c, err := decodeCommand(data)
	if err != nil {
		return err
	}
	if len(c.ID) == 0 || len(c.ID) > keyLimit {
		return fmt.Errorf("command %s: its request id has %d bytes: expected 1 to %d", c.Op, len(c.ID), keyLimit)
	}
	return t.gate(c.Op, c.Body, cluster)
}

func (t Table) gate(name Op, raw json.RawMessage, cluster model.Cluster) error {
	if err := gateIn(t.rows, name, cluster); err != nil {
		return err
	}
	body, err := t.rows[name].read(raw)
	if err != nil {
		return fmt.Errorf("command %s: %w", name, err)
	}
	if b, is := body.(gated); is {
		if err := b.gate(cluster); err != nil {
			return fmt.Errorf("command %s: %w", name, err)
		}
	}
	if err := gateFields(raw, reflect.TypeOf(body), cluster); err != nil {
		return fmt.Errorf("command %s: %w", name, err)
	}
	outer, is := body.(carrier)
	if !is {
		return nil
	}
	inner, raw, err := outer.carried()
	if err != nil || inner == "" {
		return err
	}
	return t.gate(inner, raw, cluster)
}

// gateFields refuses a body that has a field whose level tag is above the cluster's level.
func gateFields(raw json.RawMessage, body reflect.Type, cluster model.Cluster) error {
	later, err := codec.FindLater(raw, body, cluster.Level)
	if later == nil {
		return err
	}
	return op{level: later.Level}.gate("the field "+later.Path, cluster)
}
