package rig

import (
	"context"
	"encoding/json"
	"path/filepath"
	"testing"

	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/replay"
)

// This file has the parts that the rig shares with the agent's tests of whole runs, and with the simulation.

// Rehearse runs each test on empty records.
func Rehearse(t testing.TB, tests ...func(*fsm.Rehearsal)) {
	db, err := replay.New(filepath.Join(t.TempDir(), "records.db"))
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	for _, test := range tests {
		err := db.Rehearse(func(records *fsm.Rehearsal) error {
			test(records)
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

// Handlers holds a member's answers to calls, by path.
type Handlers map[string]func(context.Context, json.RawMessage) (any, error)

// Handle adds an answer.
func (h Handlers) Handle(path string, answer func(context.Context, json.RawMessage) (any, error)) {
	h[path] = answer
}

// Answer passes a call and its answer through JSON, as the network does.
func (h Handlers) Answer(ctx context.Context, path string, in any) (json.RawMessage, error) {
	question, err := json.Marshal(in)
	if err != nil {
		return nil, err
	}
	answer, err := h[path](ctx, question)
	if err != nil {
		return nil, err
	}
	return json.Marshal(answer)
}
