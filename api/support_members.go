package api

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"slices"

	"github.com/theseusd/theseus/cluster/port"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
)

const (
	pathLog    = "/support/log"
	pathReport = "/support/report"
)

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

func (a *API) handleReport(context.Context, json.RawMessage) (any, error) {
	raw, err := json.Marshal(a.Process.Report())
	return json.RawMessage(a.scrubber().JSON(raw)), err
}

// members returns the members on record, by name. It always includes this one, which may not have
// caught up yet.
func (a *API) members() (all []model.Member, err error) {
	all, err = fsm.Read(a.Store, (*fsm.View).Members)
	if !slices.ContainsFunc(all, func(m model.Member) bool { return m.ID == a.Self.ID }) {
		all = append(all, a.Self)
	}
	slices.SortFunc(all, func(a, b model.Member) int { return natural.Compare(a.Name, b.Name) })
	return all, err
}

// callMember calls a member, and turns a failure into a problem with a remedy.
func callMember[Answer any](ctx context.Context, c Cluster, m model.Member, path string, q logQuery) (a Answer, err error) {
	err = c.Call(ctx, m.ID, path, q, &a)
	const journal = "read its log on its host: `journalctl -u theseusd`, or recent.log in its data directory"
	silent, unreachable := errors.AsType[*port.UnreachableError](err)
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
