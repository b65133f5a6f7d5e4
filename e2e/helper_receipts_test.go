package e2e

import (
	"encoding/base64"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/theseusd/theseus/e2e/lab"
	"github.com/theseusd/theseus/model"
)

// receiptOf returns the last upgrade's receipt and its file.
func receiptOf(t *testing.T, c *lab.Cluster) (r model.Receipt, file string) {
	t.Helper()
	ctx, m := testContext(t), c.Members[0]
	t.Log(must[string](t)(c.Receipt(ctx, m)))
	raw := must[string](t)(c.CLI(ctx, m, "system", "upgrade", "receipt", "-o", "json"))
	file = filepath.Join(t.TempDir(), "receipt.json")
	check(t, os.WriteFile(file, []byte(raw), 0o600))
	var signed model.SignedReceipt
	check(t, json.Unmarshal([]byte(raw), &signed))
	check(t, json.Unmarshal(must[[]byte](t)(base64.RawURLEncoding.DecodeString(signed.Payload)), &r))
	return r, file
}

// checkReceipt checks that the receipt agrees with the clients, which saw no failures, and that tampering is
// detected.
func checkReceipt(t *testing.T, c *lab.Cluster, seen lab.Tallies) {
	t.Helper()
	ctx := testContext(t)
	r, file := receiptOf(t, c)
	if r.Approved.By != "admin" || r.Outcome != model.OutcomeCompleted || len(r.Members) != len(c.Members) {
		t.Errorf("the receipt says %+v", r)
	}
	for _, m := range r.Members {
		its := seen.Of(c.Named(m.Name).API)
		if m.Probes == 0 || m.Failed != its.Failed() || len(m.Ran) != 2 || m.Ran[0].Version != v100.Version || m.Ran[1].Version != thisBuild.Version {
			t.Errorf("the receipt for %s is %+v, and %d of the clients' requests failed", m.Name, m, its.Failed())
		}
		t.Logf("%s: members saw it out for %s, and a stall of %s; clients a gap of %s, and a stall of %s", m.Name, m.Out, m.Stall, its.LongestGap(), its.LongestStall())
	}
	verify := func() error {
		_, err := lab.Output(ctx, "", nil, filepath.Join(binaries(t, v100), "theseus"), "system", "upgrade", "receipt", "--file", file, "--ca-cert", c.CAFile)
		return err
	}
	check(t, verify())
	raw := must[[]byte](t)(os.ReadFile(file))
	raw[len(raw)/2] ^= 1
	check(t, os.WriteFile(file, raw, 0o600))
	if verify() == nil {
		t.Error("a byte of the receipt was flipped, and nothing was found")
	}
}

// checkCompletedStatus checks the status fields that the dashboard shows for a completed upgrade.
func checkCompletedStatus(t *testing.T, s lab.Status) {
	t.Helper()
	if len(s.Actions) != 1 || s.Actions[0].ID != "unstage" {
		t.Errorf("actions after completion: %+v", s.Actions)
	}
	if len(s.HandOvers) == 0 { // the leader hands over when it is the last member left
		t.Error("leadership was not handed over")
	}
	for _, h := range s.HandOvers {
		if h.From == "" || h.To == "" || h.From == h.To || h.Took == "" {
			t.Errorf("leadership was handed over so: %+v", h)
		}
	}
	for _, n := range s.Nodes {
		var steps []string
		for _, one := range n.Steps {
			steps = append(steps, one.Step)
		}
		// A busy machine can cause an election at any time. Its winner gives up its turn, and begins again.
		elections := strings.Count(strings.Join(s.Transcript, "\n"), n.Name+": waiting: elected leader after its claim")
		for range elections {
			steps = steps[slices.Index(steps, "waiting")+1:]
		}
		if want := []string{"claimed", "draining", "leaving", "probation", "done"}; !slices.Equal(steps, want) {
			t.Errorf("%s went through %q, want %q", n.Name, steps, want)
		}
	}
}
