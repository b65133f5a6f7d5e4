package e2e

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

const (
	lastEvent  = "last-event" // the creation of this profile is the last event compared
	mostEvents = 25_000       // limit of events compared: members keep a few more, and a slow machine produces many
)

// watchEvents runs `theseus events watch`. After the first member is done, it moves leadership to a member
// that is not yet upgraded, so the leader changes twice. The returned function waits for the last event, and
// compares the output with each member's stored events.
func watchEvents(t *testing.T, c *lab.Cluster) (compare func()) {
	t.Helper()
	ctx := testContext(t)
	begin := must[lab.Answer](t)(c.Do(ctx, c.Members[0], lab.Request{Method: "GET", Path: "/api/v3/profiles?consistent=true"})).Header.Get("X-Theseus-Index")
	term := raftTerm(t, c)
	cmd := exec.CommandContext(ctx, filepath.Join(binaries(t, v100), "theseus"), "events", "watch", "-o", "json", "--after", begin)
	cmd.Env = c.Environment(c.Members[0])
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, cmd.Start())
	var got []string
	ended := make(chan error, 1)
	go func() {
		defer cmd.Wait() // it was killed
		defer cmd.Process.Kill()
		moved, lines := false, bufio.NewScanner(out)
		for lines.Buffer(nil, 16<<20); lines.Scan(); {
			e, err := eventIn(lines.Bytes())
			if err == nil && !moved && strings.HasSuffix(e.Text, ": done") {
				moved = true
				otherLeader(ctx, c) // if this is too late, leadership is moved at the end
			}
			if got = append(got, e.String()); err != nil || e.Key == lastEvent {
				ended <- err
				return
			}
		}
		ended <- fmt.Errorf("the events ended after %d", len(got))
	}()
	return func() {
		t.Helper()
		if raftTerm(t, c) < term+2 {
			check(t, c.Transfer(ctx, followers(t, c)[0]))
		}
		check(t, c.CreateProfile(ctx, c.Members[0], lastEvent))
		check(t, <-ended)
		if n := len(got) - mostEvents; n > 0 {
			begin, _, _ = strings.Cut(got[n-1], " ")
			got = got[n:]
		}
		for _, m := range c.Members {
			var there any
			check(t, c.Get(ctx, m, "/api/v3/profiles/"+lastEvent+"?consistent=true", &there))
			a := must[lab.Answer](t)(c.Do(ctx, m, lab.Request{Method: "GET", Path: "/api/v3/events?once=true&after=" + begin}))
			var want []string
			for line := range strings.Lines(string(a.Body)) {
				raw, is := strings.CutPrefix(line, "data: ")
				if !is {
					continue
				}
				e := must[event](t)(eventIn([]byte(raw)))
				if want = append(want, e.String()); e.Key == lastEvent { // members may write more events after this one
					break
				}
			}
			if diff := cmp.Diff(want, got); diff != "" {
				t.Errorf("events stored on %s (-) and received (+):\n%s", m.Name, diff)
			}
		}
		after := raftTerm(t, c)
		if t.Logf("%d events, over %d changes of the leader", len(got), after-term); after-term < 2 {
			t.Error("the leader changed less than twice")
		}
	}
}

// otherLeader moves leadership to a follower that is not yet upgraded, if there is one.
func otherLeader(ctx context.Context, c *lab.Cluster) {
	peers, _ := c.Peers(ctx, c.Members[0])
	for _, p := range peers {
		if !p.Leader && p.Version == v100.Version {
			c.Do(ctx, c.Members[0], lab.Text("POST", "/api/v3/system/consensus/transfer", "", `{"to":"`+p.Name+`"}`))
			return
		}
	}
}

// raftTerm returns the Raft term, which rises with every change of leader.
func raftTerm(t *testing.T, c *lab.Cluster) (term int) {
	t.Helper()
	a := must[lab.Answer](t)(c.Do(testContext(t), c.Members[0], lab.Request{Method: "GET", Path: "/metrics"}))
	_, value, _ := strings.Cut(string(a.Body), "\ntheseus_raft_term ")
	value, _, _ = strings.Cut(value, "\n")
	return must[int](t)(strconv.Atoi(value))
}

// event holds the fields of an event that the tests compare.
type event struct {
	model.Event
	Text string // the text of a new transcript line
}

func (e event) String() string { return e.ID + " " + e.Type + "." + e.Action + "." + e.Key }

func eventIn(raw []byte) (e event, err error) {
	var in struct{ Object struct{ Text string } }
	if err = json.Unmarshal(raw, &e.Event); err == nil {
		err = json.Unmarshal(raw, &in)
	}
	e.Text, e.Object = in.Object.Text, nil
	return e, err
}
