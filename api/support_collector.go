package api

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"

	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/store/logtail"
)

// The code in support*.go serves members' recent logs to each other, and collects support bundles. It works
// without a leader, and masks secrets before anything leaves a member.

const (
	pathLog    = "/support/log"
	pathReport = "/support/report"
)

// SupportCluster calls other members.
type SupportCluster interface {
	Call(ctx context.Context, member, path string, in, out any) error
	Handle(path string, answer func(ctx context.Context, question json.RawMessage) (any, error))
}

// SupportConfig holds a Collector's dependencies.
type SupportConfig struct {
	Self    model.Member
	Cluster SupportCluster
	Records Records
	Tail    *logtail.Tail
	// Report describes this member.
	Report func() MemberReport
	// Secrets returns the secrets in this member's configuration.
	Secrets     func() []string
	ServiceRoot string
}

// MemberReport is a member's description of itself.
type MemberReport struct {
	Version  string            `json:"version"`
	Image    string            `json:"image"`
	Platform string            `json:"platform"`
	Go       string            `json:"go"`
	Clock    string            `json:"clock"`
	Issues   []string          `json:"issues"`
	Raft     RaftState         `json:"raft"`
	DiskFree int64             `json:"disk-free"` // bytes
	Settings map[string]string `json:"settings"`
}

// RaftState is a member's position in the Raft log.
type RaftState struct {
	Term      uint64 `json:"term"`
	Last      uint64 `json:"last"`
	Committed uint64 `json:"committed"`
	Applied   uint64 `json:"applied"`
	Leader    string `json:"leader"` // ID; "" if it knows none
}

// Collector serves this member's log and report, and fetches those of other members.
type Collector struct{ SupportConfig }

// NewCollector returns a Collector, and registers its handlers for calls from other members. Call it during startup.
func NewCollector(config SupportConfig) *Collector {
	c := &Collector{config}
	c.Cluster.Handle(pathLog, c.handleLog)
	c.Cluster.Handle(pathReport, c.handleReport)
	return c
}

func (c *Collector) handleReport(context.Context, json.RawMessage) (any, error) {
	raw, err := json.Marshal(c.Report())
	return json.RawMessage(c.scrubber().JSON(raw)), err
}

// members returns the members on record, by name. It always includes this one, which may not have
// caught up yet.
func (c *Collector) members() (all []model.Member, err error) {
	all, err = fsm.Read(c.Records, (*fsm.View).Members)
	if !slices.ContainsFunc(all, func(m model.Member) bool { return m.ID == c.Self.ID }) {
		all = append(all, c.Self)
	}
	slices.SortFunc(all, func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) })
	return all, err
}

// unreachableError is the error of a call that got no response.
type unreachableError interface {
	error
	Unreachable()
	Unwrap() error
}

// callMember calls a member, and turns a failure into a problem with a remedy.
func callMember[Answer any](ctx context.Context, c SupportCluster, m model.Member, path string, q LogQuery) (a Answer, err error) {
	err = c.Call(ctx, m.ID, path, q, &a)
	const journal = "read its log on its host: `journalctl -u theseusd`, or recent.log in its data directory"
	silent, unreachable := errors.AsType[unreachableError](err)
	switch {
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded):
		err = model.Problemf(model.Unavailable, "member %s did not answer in time: %s", m.Name, journal)
	case unreachable:
		err = model.Problemf(model.Unavailable, "member %s does not answer (%v): %s", m.Name, silent.Unwrap(), journal)
	case model.KindOf(err) == model.NotFound:
		err = model.Problemf(model.Conflict, "member %s is starting, or its release (%s) does not serve its log to other members: %s", m.Name, m.Version, journal)
	case model.KindOf(err) == model.Forbidden:
		err = model.Problemf(model.Unavailable, "member %s refuses this member (%v): %s", m.Name, err, journal)
	}
	return a, err
}
