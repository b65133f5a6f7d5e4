//go:build !era

package authz

import (
	"encoding/json"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

// An entry that the leader rewrites stays decodable, and remains the same command.
func FuzzAdmit(f *testing.F) {
	for _, c := range fsm.NewTable().Samples() {
		f.Add(c.Encode())
		f.Add(c.GivenBy(model.Actor{By: "admin", From: "192.0.2.1", Through: "n1"}, fsm.Level).Encode())
	}
	cluster, table := model.Cluster{Version: "1.0.0", Level: fsm.Level}, fsm.NewTable()
	db := recordsOf(f, "n2")
	f.Fuzz(func(t *testing.T, data []byte) {
		if table.Gate(data, cluster) != nil {
			return
		}
		entry, err := admit(t, db, Proposer{ID: "n2", Name: "n2"}, data)
		if err != nil {
			return
		}
		if err := table.Gate(entry, cluster); err != nil {
			t.Fatalf("it became %s: %v", entry, err)
		}
		if fsm.IsChunk(data) {
			return
		}
		if was, is := parts(t, data), parts(t, entry); was != is {
			t.Errorf("changed from %+v to %+v", was, is)
		}
	})
}

// content is the part of a command that the leader must not rewrite.
type content struct {
	op, inner    fsm.Op
	id, by, from string
}

func parts(t *testing.T, data []byte) (p content) {
	t.Helper()
	var c fsm.Command
	if err := json.Unmarshal(data, &c); err != nil {
		t.Fatal(err)
	}
	if p.op, p.id = c.Op, c.ID; c.Op != fsm.OpAct {
		return p
	}
	var a fsm.Act
	if err := json.Unmarshal(c.Body, &a); err != nil {
		t.Fatal(err)
	}
	p.inner, p.by, p.from = a.Op, a.By, a.From
	return p
}
