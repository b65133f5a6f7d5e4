package fsm

import (
	"encoding/json"
	"errors"
	"fmt"
	"sync"

	"github.com/Masterminds/semver/v3"

	"github.com/theseusd/theseus/model"
)

// ErrGate is returned for a command that the cluster version does not allow yet.
var ErrGate = errors.New("closed until the upgrade is completed")

// Gate reports whether a command may be proposed in a cluster. The leader asks
// before it proposes: an older member could not read the entry.
func Gate(name Op, cluster model.Cluster) error { return gateIn(gates(), name, cluster) }

// gates is the table for Gate, which is asked in each pass of the loop of an upgrade: made anew,
// it took most of that.
var gates = sync.OnceValue(ops)

func gateIn(table map[Op]op, name Op, cluster model.Cluster) error {
	row, known := table[name]
	if !known {
		return fmt.Errorf("command %q: not known to this version", name)
	}
	return row.gate("command "+string(name), cluster)
}

// older reports whether version a is lower than b; one that cannot be read is not.
func older(a, b string) bool {
	one, err := semver.NewVersion(a)
	if err != nil {
		return false
	}
	other, err := semver.NewVersion(b)
	return err == nil && one.LessThan(other)
}

// gate reports whether a row is open; what is how it is called.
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

// carrier is the body of a command that has another one in it.
type carrier interface {
	// carried is the command inside, or none. The error is that this one cannot have it.
	carried() (name Op, body json.RawMessage, err error)
}

// gated is the body of a command that may be closed in a cluster, by what it says.
type gated interface {
	gate(cluster model.Cluster) error
}

// Gate reports whether an entry of the log may be proposed in a cluster: whether every
// member can read all of it, also a command inside another. It does not depend on the
// records, so that nothing that is committed before the entry changes the answer.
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
