package lab

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/theseusd/theseus/model"
)

// Status holds the params of the tracking profile that the harness reads.
type Status struct {
	Status     string   `json:"status"`
	Final      string   `json:"final-state"`
	Transcript []string `json:"transcript"`
	From       string   `json:"from-version"`
	To         string   `json:"to-version"`
	Completed  bool     `json:"completed"`
	Nodes      []Node   `json:"nodes"`
	Working    string   `json:"working-node"`
	Back       string   `json:"roll-back"`

	Outcome model.Outcome `json:"outcome"`

	Service          string                `json:"service"`
	NeedsOperator    bool                  `json:"needs-operator"`
	RollbackPossible bool                  `json:"rollback-possible"`
	UndoRisks        []string              `json:"undo-risks"`
	RollbackCopies   []model.ServiceBackup `json:"rollback-copies"`
	ServiceBackups   []model.ServiceBackup `json:"service-backups"`
	Point            struct {
		When   []string
		Passed string
	} `json:"point-of-no-return"`

	HandOvers []struct{ From, To, At, Took string } `json:"hand-overs"`
	Actions   []struct{ ID string }                 `json:"actions"` // currently available

	Paused     *model.Pause `json:"paused"`
	WaitingFor *WaitingFor  `json:"waiting-for"`
	Proof      struct {
		WayBack bool `json:"way-back"`
	} `json:"proof"`
}

// WaitingFor describes why an upgrade is waiting.
type WaitingFor struct {
	What    string   `json:"what"`
	Until   string   `json:"until"`
	Choices []string `json:"choices"`
}

// Node is one member's row of a Status.
type Node struct {
	ID      string `json:"id"`
	Name    string `json:"name"`
	Version string `json:"version"`
	Image   string `json:"image"`
	Step    string `json:"step"`
	Since   string `json:"since"`
	Reason  string `json:"reason"`
	Attempt int    `json:"attempt"`
	Impact  Impact `json:"impact"`
	Steps   []struct{ Step, Began, Ended, Took string }
}

// Impact holds a member's availability during an upgrade, as measured by the other members.
type Impact struct {
	Out    string `json:"out-of-service"`
	Stall  string `json:"longest-stall"`
	Probes int    `json:"probes"`
	Failed int    `json:"failed-probes"`
}

// Out reports whether the member is, or is about to be, out of service.
func (n Node) Out() bool {
	return slices.Contains([]string{"claimed", "draining", "leaving"}, n.Step)
}

// The routes of an upgrade.
const (
	StagePath  = "/api/v3/system/upgrade/stage"
	RunPath    = "/api/v3/system/upgrade/run"
	StatusPath = "/api/v3/system/upgrade/status"
)

// Stage uploads the package in file to m, and returns the response.
func (c *Cluster) Stage(ctx context.Context, m *Member, file string) (Answer, error) {
	f, err := os.Open(file)
	if err != nil {
		return Answer{}, err
	}
	defer f.Close()
	return c.Do(ctx, m, Request{Method: "POST", Path: StagePath, Body: f, Size: -1})
}

// Staged uploads the package in file to m, and returns an error unless it was accepted.
func (c *Cluster) Staged(ctx context.Context, m *Member, file string) error {
	a, err := c.Stage(ctx, m, file)
	if err != nil {
		return err
	}
	if a.Status != http.StatusCreated {
		return fmt.Errorf("stage through %s: %w", m.Name, a.Problem())
	}
	return nil
}

// Run starts the staged upgrade through m, with the options in body. There is no soak unless body configures
// completion.
func (c *Cluster) Run(ctx context.Context, m *Member, body string) error {
	a, err := c.Do(ctx, m, Text("POST", RunPath, "", withoutSoak(body)))
	if err != nil {
		return err
	}
	if a.Status != http.StatusAccepted {
		return fmt.Errorf("run through %s: %w", m.Name, a.Problem())
	}
	return nil
}

// withoutSoak disables the soak in a run's options, unless they already configure completion.
func withoutSoak(body string) string {
	for _, option := range []string{`"soak"`, `"hold":`, `"background"`} {
		if strings.Contains(body, option) {
			return body
		}
	}
	rest, some := strings.CutPrefix(body, "{")
	if !some {
		return `{"soak":"0s"}`
	}
	return `{"soak":"0s",` + rest
}

// Unstage asks m to clear the upgrade, and returns the response.
func (c *Cluster) Unstage(ctx context.Context, m *Member) (Answer, error) {
	return c.Do(ctx, m, Request{Method: "DELETE", Path: StagePath})
}

// Status returns m's local view of the upgrade.
func (c *Cluster) Status(ctx context.Context, m *Member) (Status, error) {
	var p struct{ Params Status }
	err := c.Get(ctx, m, StatusPath, &p)
	return p.Params, err
}

// UpToDate is Status with a consistent read, so it reflects requests made through other members.
func (c *Cluster) UpToDate(ctx context.Context, m *Member) (Status, error) {
	var p struct{ Params Status }
	err := c.Get(ctx, m, StatusPath+"?consistent=true", &p)
	return p.Params, err
}

// StaleAfter is the timeout of one status request in Follow. It grows by a second after each failure, in case
// the machine is busy.
const StaleAfter = 2 * time.Second

// Follow waits until the upgrade has ended, and passes each new transcript line to onLine. It rotates through
// the members, since one may be down.
func (c *Cluster) Follow(ctx context.Context, onLine func(line string)) (Status, error) {
	var last Status
	printed, polls, failures := 0, 0, 0
	err := Until(ctx, "the upgrade to end", func() (bool, error) {
		ask, cancel := context.WithTimeout(ctx, StaleAfter+time.Duration(failures)*time.Second)
		defer cancel()
		m := c.Members[polls%len(c.Members)]
		polls++
		s, err := c.Status(ask, m)
		if err == nil && s.ended() { // a member that lags may still show the end of an earlier run
			s, err = c.UpToDate(ask, m)
		}
		if err != nil {
			failures++
			return false, err
		}
		failures = 0
		for ; printed < len(s.Transcript); printed++ {
			onLine(s.Transcript[printed])
		}
		last = s
		return s.ended(), nil
	})
	return last, err
}

// Receipt returns the CLI's text for the receipt of the last completed upgrade.
func (c *Cluster) Receipt(ctx context.Context, m *Member) (text string, err error) {
	err = Until(ctx, "the receipt of the upgrade", func() (bool, error) {
		text, err = c.CLI(ctx, m, "system", "upgrade", "receipt", "-o", "table")
		return strings.Contains(text, string(model.OutcomeCompleted)), err
	})
	return text, err
}

// InStep counts the members in a step.
func (s Status) InStep(step string) (n int) {
	for _, node := range s.Nodes {
		if node.Step == step {
			n++
		}
	}
	return n
}

// Mentions reports whether the transcript contains what.
func (s Status) Mentions(what string) bool {
	return strings.Contains(strings.Join(s.Transcript, "\n"), what)
}

// ended reports whether the upgrade is over. A finished upgrade must also be completed.
func (s Status) ended() bool {
	return s.Status == string(model.PhaseFailed) || s.Status == string(model.PhaseFinished) && s.Completed
}

// Snapshot is the cluster's state according to the kernel and the API.
type Snapshot struct {
	Leader  string
	Members map[string]Running // by name
}

// Running is one member's process.
type Running struct {
	PID     int
	Image   string // digest of the running executable, from /proc
	Version string // as reported by the member
	Says    string // the image that the member reports
}

// Look takes a snapshot of the cluster.
func (c *Cluster) Look(ctx context.Context) (Snapshot, error) {
	s := Snapshot{Members: map[string]Running{}}
	peers, err := c.Peers(ctx, c.Members[0])
	if err != nil {
		return s, err
	}
	for _, p := range peers {
		if p.Leader {
			s.Leader = p.Name
		}
		m := c.Named(p.Name)
		if m == nil {
			return s, fmt.Errorf("the cluster has a member %q that the harness did not start", p.Name)
		}
		daemon, runs := m.Daemon()
		if !runs {
			return s, fmt.Errorf("%s is not running", m.Name)
		}
		image, err := daemon.Image()
		if err != nil {
			return s, err
		}
		s.Members[p.Name] = Running{PID: daemon.PID, Image: image, Version: p.Version, Says: p.Image}
	}
	return s, nil
}

// State returns all profiles as JSON, from a consistent read through m.
func (c *Cluster) State(ctx context.Context, m *Member) (string, error) {
	var profiles []json.RawMessage
	if err := c.Get(ctx, m, "/api/v3/profiles?consistent=true", &profiles); err != nil {
		return "", err
	}
	raw, err := json.Marshal(profiles)
	return string(raw), err
}

// AnyInStep reports whether m shows a member in step.
func (c *Cluster) AnyInStep(ctx context.Context, m *Member, step model.Step) (bool, error) {
	s, err := c.Status(ctx, m)
	return s.InStep(string(step)) > 0, err
}
