package run

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/model"
)

func failureOf(t *testing.T, u client.Upgrade) error {
	t.Helper()
	raw, err := json.Marshal(struct{ Params client.Upgrade }{u})
	if err != nil {
		t.Fatal(err)
	}
	u.Raw = raw
	return Failure(&cli.App{}, u)
}

func TestExitCode_UpgradeOutcomes(t *testing.T) {
	failed := func(final string, steps ...model.Step) error {
		u := client.Upgrade{Status: "failed", FinalState: final}
		for _, s := range steps {
			u.Nodes = append(u.Nodes, client.Node{Step: string(s)})
		}
		return failureOf(t, u)
	}
	for _, c := range []struct {
		err  error
		want int
	}{
		{failed("n2: not back", model.StepDone, model.StepFailed), 1},
		{failed("n2: not back, n3 went back", model.StepReverted, model.StepFailed), 1},
		{failed("n1: no room", model.StepWaiting), 1},
		{&followError{err: &client.Unreachable{Err: errors.New("refused")}}, 5},
		{failed("n2: died three times", model.StepReverted, model.StepWaiting), 7},
		{failed("n2: died three times", model.StepDone, model.StepReverted), 1}, // n1 stays on the new version
		{failed("n2: died three times", model.StepSkipped, model.StepReverted), 1},
		{failed("n1: cannot be rolled back to 1.0.0: it does not read the records", model.StepDone, model.StepWaiting), 1},
		{failureOf(t, client.Upgrade{RollBack: "done", Nodes: []client.Node{{Step: "failed"}}}), 7},
		{failureOf(t, client.Upgrade{RollBack: "failed", Nodes: []client.Node{{Step: "reverted"}}}), 8},
	} {
		if got := cli.ExitCode(fmt.Errorf("wrapped: %w", c.err)); got != c.want {
			t.Errorf("%v: exit code %d, want %d", c.err, got, c.want)
		}
	}
}

func TestFollow_AdviceWhenConnectionIsLost(t *testing.T) {
	gone := &client.Unreachable{Err: errors.New("refused")}
	for status, want := range map[string]bool{"": false, "working": true} {
		var advised interface{ Advice() string }
		if err := FollowEnd(client.Upgrade{Status: status}, gone); !errors.As(err, &advised) || strings.Contains(advised.Advice(), "continues") != want {
			t.Errorf("%q: %v", status, advised)
		}
	}
}
