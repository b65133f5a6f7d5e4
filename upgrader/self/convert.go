package self

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/fsm"
	"github.com/theseusd/theseus/upgrader/jobs"
	"github.com/theseusd/theseus/upgrader/ledger"
	"github.com/theseusd/theseus/upgrader/node"
	"github.com/theseusd/theseus/upgrader/rollout"
)

// The code in convert*.go runs after an upgrade is completed, when no member can be rolled back any more.
// It raises the protocol level and converts Theseus's own records in batches. The decisions are in
// convert_table.go, and the conversions are listed in store/fsm. For user data, see package migrate.
//
// A Raiser does the same at the start, for data that is too old for the engine.

// batch is the number of records converted per command.
const batch = 500

// Converter updates the cluster's protocol level and record formats while this member is the leader.
type Converter struct{ *node.Node }

// Convert performs the next conversion step, if one is due.
func (c *Converter) Convert(ctx context.Context, p ledger.Picture) (acted bool, err error) {
	if acted, err := c.mark(ctx, p); acted || err != nil {
		return acted, err
	}
	s, err := c.observe(p)
	if err != nil {
		return false, err
	}
	switch rollout.Decide(convertRows(), s) {
	case raiseLevel:
		return true, ledger.IgnoreConflict(c.Propose(ctx, fsm.OpClusterLevel, fsm.ClusterLevel{Before: p.Cluster.Level, Level: fsm.Level}))
	case makeJob:
		return true, c.makeJob(ctx, p)
	}
	return false, nil
}

// observe reads only the data that the table needs, because it runs on every change of the records.
func (c *Converter) observe(p ledger.Picture) (s convertSituation, err error) {
	if s.leading = c.Cluster.Leading(); !s.leading {
		return s, nil
	}
	s.level, s.uniform = p.Cluster.Level, p.Cluster.Version == c.Self.Version && c.uniform(p)
	err = c.Records.View(func(v *fsm.View) error {
		left, _, err := v.Unconverted(p.Cluster)
		if s.left = len(left); s.left == 0 || err != nil {
			return err
		}
		all, err := v.Jobs()
		s.job = slices.ContainsFunc(all, func(j model.Job) bool { return j.Action == fsm.ConvertAction && !j.State.Over() })
		return err
	})
	return s, err
}

// uniform reports whether each member runs either the same image as this member, or the completed upgrade's
// image for that member's platform.
func (c *Converter) uniform(p ledger.Picture) bool {
	up := p.OwnOrRelease()
	for _, m := range p.Members {
		brought := up != nil && up.Completed && m.Image == up.Archive.Images[m.Platform]
		if m.Image != c.Self.Image && !brought {
			return false
		}
	}
	return true
}

func (c *Converter) makeJob(ctx context.Context, p ledger.Picture) error {
	err := c.Propose(ctx, fsm.OpJobMake, fsm.JobMake{ID: fmt.Sprintf("%s-%d", fsm.ConvertAction, c.Records.Applied()), Action: fsm.ConvertAction,
		By: rollout.ByItself, Reason: "cluster version " + p.Cluster.Version})
	if errors.Is(err, fsm.ErrExists) {
		return nil // another leader was faster
	}
	return err
}

// Job converts the records in batches. The progress is stored with the records, so each is converted once.
func (c *Converter) Job(ctx context.Context, a *jobs.Attempt) error {
	for {
		left, total, err := c.left()
		if err != nil || len(left) == 0 {
			return err
		}
		at := left[0]
		err = c.Propose(ctx, fsm.OpStoreConvert, fsm.Convert{Name: at.Name, After: at.After, Limit: batch})
		if err != nil {
			return fmt.Errorf("convert %s after %d records: %w", at.Name, at.Count, err)
		}
		done := min(at.Count+batch, total)
		if err := a.Save(ctx, done, total, fmt.Sprintf("%s %d", at.Name, done)); err != nil {
			return err
		}
	}
}

// left returns the pending conversions, and the number of records in the first.
func (c *Converter) left() (left []fsm.Converted, total int64, err error) {
	err = c.Records.View(func(v *fsm.View) error {
		cluster, err := v.Cluster()
		if err != nil {
			return err
		}
		left, total, err = v.Unconverted(cluster)
		return err
	})
	return left, total, err
}
