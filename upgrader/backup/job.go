package backup

import (
	"context"

	"github.com/theseusd/theseus/upgrader/jobs"
)

// Action names the job that makes a backup on the leader.
const Action = "backup"

// Job runs the backup job.
func (k *Keeper) Job(ctx context.Context, a *jobs.Attempt) error {
	b, err := k.Make(ctx, "job "+a.Job().ID, a.Job().By)
	if err != nil {
		return err
	}
	a.Log("%s: made %s, %d bytes, as of index %d", k.Self.Name, b.Name, b.Size, b.Index)
	return a.Save(ctx, b.Size, b.Size, "")
}
