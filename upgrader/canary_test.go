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

func (s *fakeNode) ReadIndex(context.Context) error { return s.noIndex }

// override replaces a member's handler for a path.
func (c *fleet) override(id, path string, answer func(context.Context, json.RawMessage) (any, error)) {
	c.members[id].answers[path] = answer
}

// setShapes sets a member's image and API response types.
func (c *fleet) setShapes(id, image string, shapes map[string]string) {
	u := c.members[id].up
	u.Self.Image = image
	u.Daemon.Canary.Self, u.Daemon.Canary.Shapes = u.Self, func(context.Context) (map[string]string, error) { return shapes, nil }
	c.done(fsm.OpMemberReport, fsm.MemberReport{Member: u.Self})
}

func TestCanary_FindingsAndErrors(t *testing.T) {
	nothing := func(context.Context, json.RawMessage) (any, error) { return struct{}{}, nil }
	quorumless := errors.New("no quorum")
	for name, one := range map[string]struct {
		before      func(*fleet)
		found, fail string // "" for none
	}{
		"healthy":                         {func(*fleet) {}, "", ""},
		"write lost":                      {func(c *fleet) { c.override("n1", "/upgrade/canary/write", nothing) }, "name-of-n1 acknowledged a write that cannot be read through name-of-n", ""},
		"write lost after an earlier one": {func(c *fleet) { c.writeOtherCanary("old"); c.override("n1", "/upgrade/canary/write", nothing) }, "its writes are lost", ""},
		"a write came in between": {func(c *fleet) {
			c.override("n1", "/upgrade/canary/write", func(context.Context, json.RawMessage) (any, error) {
				c.writeOtherCanary("late")
				return struct{}{}, nil
			})
		}, "", "a concurrent write replaced it"},
		"canary down":        {func(c *fleet) { c.members["n1"].down = true }, "", "write through name-of-n1"},
		"one reader down":    {func(c *fleet) { c.members["n3"].down = true }, "", ""},
		"all readers down":   {func(c *fleet) { c.members["n2"].down, c.members["n3"].down = true, true }, "", "through name-of-n3"},
		"no consistent read": {func(c *fleet) { c.members["n2"].noIndex, c.members["n3"].noIndex = quorumless, quorumless }, "", "no quorum"},
		"API field removed": {func(c *fleet) { c.setShapes("n1", "sha256:newer", map[string]string{"/info": "object"}) },
			"/info.version is missing", ""},
		"API field added": {func(c *fleet) {
			c.setShapes("n1", "sha256:newer", map[string]string{"/info": "object", "/info.version": "string", "/more": "list"})
		}, "", ""},
		"API unavailable": {func(c *fleet) {
			c.override("n1", "/upgrade/shapes", func(context.Context, json.RawMessage) (any, error) {
				return nil, model.Problemf(model.Unavailable, "nobody leads")
			})
		}, "", "nobody leads"},
	} {
		t.Run(name, func(t *testing.T) {
			c := newFleet(t, "", "n1", "n2", "n3")
			known := map[string]string{"/info": "object", "/info.version": "string"}
			c.setShapes("n1", "sha256:newer", known)
			c.setShapes("n2", "sha256:old", known)
			one.before(c)
			found, _, err := c.members["n2"].up.Daemon.Canary.Works(t.Context(), c.look("n2"), c.look("n2").Default(), "n1")
			if (err != nil) != (one.fail != "") || err != nil && !strings.Contains(err.Error(), one.fail) {
				t.Errorf("failed with %v", err)
			}
			if (len(found) > 0) != (one.found != "") || len(found) > 0 && (len(found) > 1 || !strings.Contains(found[0], one.found)) {
				t.Errorf("found %q", found)
			}
		})
	}
}

// writeOtherCanary writes a canary value that is not the test's own.
func (c *fleet) writeOtherCanary(nonce string) {
	c.done(fsm.OpCanaryWrite, fsm.CanaryWrite{Canary: model.Canary{Member: "n1", Nonce: nonce}})
}

func TestCanary_PassesWithOneToThreeMembers(t *testing.T) {
	for _, ids := range [][]string{{"n1"}, {"n1", "n2"}, {"n1", "n2", "n3"}} {
		c := newFleet(t, "", ids...)
		if found, _, err := c.members[slices.Max(ids)].up.Daemon.Canary.Works(t.Context(), c.look("n1"), c.look("n1").Default(), "n1"); err != nil || len(found) > 0 {
			t.Errorf("members %v: found %q, %v", ids, found, err)
		}
	}
}

// The old and the new leader may both finish the canary test. It is recorded once.
func TestCanary_RecordedOnce(t *testing.T) {
	c := newFleet(t, "", "n1", "n2")
	plan := c.look("n1").Default().Members
	for i := range plan {
		plan[i].Image = "sha256:new" // skips the slow rollback test
	}
	c.done(fsm.OpUpgradeStart, fsm.UpgradeStart{ID: stagedID, Members: plan})
	c.done(fsm.OpUpgradeMove, fsm.UpgradeMove{ID: stagedID, From: model.PhaseChecking, To: model.PhaseRolling})
	before := c.look("n1")
	for _, leader := range []string{"n1", "n2"} {
		if err := c.members[leader].up.Daemon.Canary.Prove(t.Context(), before, before.Default(), "n1"); err != nil {
			t.Fatal(err)
		}
	}
	up := c.look("n1").Default()
	if got := strings.Count(strings.Join(up.Transcript, "\n"), "name-of-n1: canary passed"); up.Proof == nil || got != 1 {
		t.Errorf("recorded %d times: %q", got, up.Transcript)
	}
}
