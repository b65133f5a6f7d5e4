package self

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/upgrader/ledger"
)

// pendingFile is the file in the data directory that names the turn whose post hook is pending.
const pendingFile = "post-hook.json"

// turn describes one of this member's turns to a hook.
type turn struct {
	Upgrade string `json:"upgrade"`
	Attempt int    `json:"attempt"`
	From    string `json:"from"` // version
	To      string `json:"to"`
}

// turnOf returns this member's current turn.
func (r *Hooks) turnOf(up *model.Upgrade) turn {
	own := cmp.Or(up.TurnOf(r.Self.ID), up.Turn) // the turn of a restart names no member
	t := turn{Upgrade: up.ID, Attempt: own.Attempt, From: r.Self.Version, To: up.Archive.Version}
	if row := up.Member(r.Self.ID); up.Turn.Back && row != nil {
		t.To = row.From
	}
	return t
}

// heldBy reports whether a member still has this turn.
func (t turn) heldBy(p ledger.Picture, member string) bool {
	up := p.OrRelease(p.Staged())
	return up != nil && up.ID == t.Upgrade && up.TurnOf(member) != nil && up.TurnOf(member).Attempt == t.Attempt
}

func (r *Hooks) markPending(t turn) error {
	if r.Post == "" {
		return nil
	}
	raw, err := json.Marshal(t)
	if err != nil {
		return err
	}
	return durable.WriteBytes(filepath.Join(r.DataDir, pendingFile), 0o600, raw)
}

// pending returns the turn whose post hook is pending, if any.
func (r *Hooks) pending() (t turn, pending bool, err error) {
	if r.Post == "" {
		return t, false, nil
	}
	raw, err := os.ReadFile(filepath.Join(r.DataDir, pendingFile))
	if errors.Is(err, fs.ErrNotExist) {
		return t, false, nil
	}
	if err == nil {
		err = json.Unmarshal(raw, &t)
	}
	if err != nil {
		return t, false, fmt.Errorf("read the pending post hook's turn: %w", err)
	}
	return t, true, nil
}

// clearPending records that the post hook has run.
func (r *Hooks) clearPending() error { return durable.Remove(filepath.Join(r.DataDir, pendingFile)) }
