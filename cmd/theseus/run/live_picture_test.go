package run

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/theseusd/theseus/client"
)

// If not all members fit, the active and failed ones are shown.
func TestPicture_PrefersActiveAndFailedMembers(t *testing.T) {
	s := scene{upgrade: client.Upgrade{From: "1.0.0", To: "1.1.0", Status: "working"}, lines: slices.Repeat([]string{"2026-12-22T00:00:00Z a line"}, 50),
		facts: []Fact{{Name: "waits for", Text: strings.Repeat("something ", 100)}}}
	for i := range 40 {
		s.upgrade.Nodes = append(s.upgrade.Nodes, client.Node{Name: fmt.Sprint("n", i), Step: "waiting"})
	}
	s.upgrade.Nodes[30].Step, s.upgrade.Nodes[35].Step = "probation", "failed"
	got := s.picture(time.Now(), 80, 24)
	text := strings.Join(got, "\n")
	if len(got) != 23 {
		t.Errorf("%d lines, want 23", len(got))
	}
	for _, want := range []string{"\nn30 ", "\nn35 ", "\nand 30 more", "00:00:00 a line"} {
		if !strings.Contains(text, want) {
			t.Errorf("no %q", want)
		}
	}
	if t.Failed() {
		t.Log(text)
	}
}

// The polled member restarts too, so the screen does not report a short gap in its responses.
func TestPicture_ShowsMemberSilentForLong(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var out bytes.Buffer
		s := OpenScreen(&out, false, func() (int, int) { return 80, 24 })
		s.See(client.Upgrade{To: "1.1.0"}, Wording{}, nil, nil)
		s.Lost("n1 restarts")
		<-time.After(outageDelay / 2)
		synctest.Wait()
		if strings.Contains(out.String(), "n1 restarts") {
			t.Errorf("shown at once: %q", out.String())
		}
		<-time.After(outageDelay)
		synctest.Wait()
		if !strings.Contains(out.String(), "no answer  for 4s, retrying: n1 restarts") {
			t.Errorf("not shown: %q", out.String())
		}
		out.Reset()
		s.See(client.Upgrade{To: "1.1.0"}, Wording{}, nil, nil)
		if strings.Contains(out.String(), "n1 restarts") {
			t.Errorf("shown after an answer: %q", out.String())
		}
		s.Close(&out)
	})
}
