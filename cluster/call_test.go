package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func TestCall_ResponsesAndErrors(t *testing.T) {
	t.Parallel()
	h := newCluster(t, 2)
	problem := model.Problemf(model.Refused, "too little room on %s", "/data").About("members", "n1")
	for _, m := range h.members {
		m.node.Handle("/test/echo", func(_ context.Context, in json.RawMessage) (any, error) { return in, nil })
		m.node.Handle("/test/refuse", func(context.Context, json.RawMessage) (any, error) { return nil, problem })
		m.node.Handle("/test/gate", func(context.Context, json.RawMessage) (any, error) {
			return nil, fmt.Errorf("not at 1.0.0: %w", fsm.ErrGate)
		})
	}
	for _, to := range h.members { // including the caller itself
		var got string
		must(t, h.members[0].node.Call(h.ctx(), to.self.ID, "/test/echo", "hello", &got))
		if got != "hello" {
			t.Errorf("echo: %q", got)
		}
		var p *model.Problem
		if err := h.members[0].node.Call(h.ctx(), to.self.ID, "/test/refuse", nil, nil); !errors.As(err, &p) || !cmp.Equal(p, problem) {
			t.Errorf("a problem came back as %v", err)
		}
		if err := h.members[0].node.Call(h.ctx(), to.self.ID, "/test/gate", nil, nil); !errors.Is(err, fsm.ErrGate) || strings.Count(err.Error(), "closed until") != 1 {
			t.Errorf("a closed gate came back as %v", err)
		}
		if err := h.members[0].node.Call(h.ctx(), to.self.ID, "/test/none", nil, nil); model.KindOf(err) != model.NotFound {
			t.Errorf("unknown path: got %v, want NotFound", err)
		}
	}
	if err := h.members[0].node.Ping(h.ctx(), "nobody"); err == nil {
		t.Error("pinging an unknown member succeeded")
	}
}
