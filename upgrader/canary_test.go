package upgrader

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

func (s *station) ReadIndex(context.Context) error { return s.noIndex }

// instead has a member answer a call otherwise.
func (c *fleet) instead(id, path string, answer func(context.Context, json.RawMessage) (any, error)) {
	c.members[id].answers[path] = answer
}

// shape has a member run an image whose API answers in shapes.
func (c *fleet) shape(id, image string, shapes map[string]string) {
	u := c.members[id].up
	u.Self.Image = image
	u.canary.Self, u.canary.Shapes = u.Self, func(context.Context) (map[string]string, error) { return shapes, nil }
	c.done(fsm.OpMemberReport, fsm.MemberReport{Member: u.Self})
}

func TestTheCanaryTellsWhatDoesNotWorkFromWhatCannotBeKnown(t *testing.T) {
	nothing := func(context.Context, json.RawMessage) (any, error) { return struct{}{}, nil }
	quorumless := errors.New("no quorum")
	for name, one := range map[string]struct {
		before      func(*fleet)
		found, fail string // "": none
	}{
		"it works":               {func(*fleet) {}, "", ""},
		"it writes nothing":      {func(c *fleet) { c.instead("n1", "/upgrade/canary/write", nothing) }, "name-of-n1 answered a write that is not read through name-of-n", ""},
		"a write before it came": {func(c *fleet) { c.earlier("old"); c.instead("n1", "/upgrade/canary/write", nothing) }, "its writes are lost", ""},
		"a write came in between": {func(c *fleet) {
			c.instead("n1", "/upgrade/canary/write", func(context.Context, json.RawMessage) (any, error) { c.earlier("late"); return struct{}{}, nil })
		}, "", "another write came in between"},
		"it does not answer":        {func(c *fleet) { c.members["n1"].down = true }, "", "write through name-of-n1"},
		"one other does not answer": {func(c *fleet) { c.members["n3"].down = true }, "", ""},
		"no other answers":          {func(c *fleet) { c.members["n2"].down, c.members["n3"].down = true, true }, "", "through name-of-n3"},
		"no other is as new":        {func(c *fleet) { c.members["n2"].noIndex, c.members["n3"].noIndex = quorumless, quorumless }, "", "no quorum"},
		"its API has lost a field": {func(c *fleet) { c.shape("n1", "sha256:newer", map[string]string{"/info": "object"}) },
			"/info.version is missing", ""},
		"its API has more": {func(c *fleet) {
			c.shape("n1", "sha256:newer", map[string]string{"/info": "object", "/info.version": "string", "/more": "list"})
		}, "", ""},
		"its API cannot answer now": {func(c *fleet) {
			c.instead("n1", "/upgrade/shapes", func(context.Context, json.RawMessage) (any, error) {
				return nil, model.Problemf(model.Unavailable, "nobody leads")
			})
		}, "", "nobody leads"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFleet(t, "", "n1", "n2", "n3")
			known := map[string]string{"/info": "object", "/info.version": "string"}
			c.shape("n1", "sha256:newer", known)
			c.shape("n2", "sha256:old", known)
			one.before(c)
			found, _, err := c.members["n2"].up.canary.Works(t.Context(), c.look("n2"), "n1")
			if (err != nil) != (one.fail != "") || err != nil && !strings.Contains(err.Error(), one.fail) {
				t.Errorf("failed with %v", err)
			}
			if (len(found) > 0) != (one.found != "") || len(found) > 0 && (len(found) > 1 || !strings.Contains(found[0], one.found)) {
				t.Errorf("found %q", found)
			}
		})
	}
}

// earlier is a write of another canary.
func (c *fleet) earlier(nonce string) {
	c.done(fsm.OpCanaryWrite, fsm.CanaryWrite{Canary: model.Canary{Member: "n1", Nonce: nonce}})
}

func TestTheCanaryIsReadThroughWhomeverThereIs(t *testing.T) {
	for _, ids := range [][]string{{"n1"}, {"n1", "n2"}, {"n1", "n2", "n3"}} {
		c := newFleet(t, "", ids...)
		if found, _, err := c.members[slices.Max(ids)].up.canary.Works(t.Context(), c.look("n1"), "n1"); err != nil || len(found) > 0 {
			t.Errorf("of %v: found %q, %v", ids, found, err)
		}
	}
}

// Whoever led when it began, and whoever leads now, may both come to the end of it.
func TestWhatTwoLeadersHaveProvedIsToldOnce(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	plan := c.look("n1").Upgrade.Members
	for i := range plan {
		plan[i].Image = "sha256:new" // there is nothing to roll back to, which takes a while to try
	}
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: plan})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	before := c.look("n1")
	for _, leader := range []string{"n1", "n2"} {
		if err := c.members[leader].up.canary.Prove(t.Context(), before, "n1"); err != nil {
			t.Fatal(err)
		}
	}
	up := c.look("n1").Upgrade
	if told := strings.Count(strings.Join(up.Transcript, "\n"), "name-of-n1: canary passed"); up.Proof == nil || told != 1 {
		t.Errorf("it is told %d times: %q", told, up.Transcript)
	}
}
