package attempt

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/host/records"
	"github.com/theseusd/theseus/internal/os/shell"
	"github.com/theseusd/theseus/model"
)

// procedure runs the commands of a migration, as migrate does.
type procedure = func(do execute) host.AttemptState

// withBackup returns work with a call of backUp right before the run command, so only if the check has found work.
func withBackup(work procedure, backUp func() error) procedure {
	return func(do execute) host.AttemptState {
		var failure error
		end := work(func(name, line string, limit time.Duration) shell.Outcome {
			if name != "run" {
				return do(name, line, limit)
			}
			if failure = backUp(); failure != nil {
				return shell.Outcome{Failure: failure.Error()}
			}
			return do(name, line, limit)
		})
		if failure != nil {
			end = failed("it was not run, because "+failure.Error(), false)
			end.NotRun = true
		}
		return end
	}
}

// backUp makes the backup before a contract migration, and names it in the job's log.
func (p place) backUp(ctx context.Context, o order, log io.Writer) error {
	l := records.OpenLocal(host.Config{Root: p.Root, Member: o.Member})
	made, err := deploy.MakeBackup(ctx, l, p.Name, o.Image, model.BackupForContract)
	switch {
	case err != nil:
		return fmt.Errorf("backup could not run: %w", err)
	case made.Failure != "":
		return errors.New(made.Failure)
	case made.Backup == "":
		fmt.Fprintln(log, "no backup was made, because the manifest has no backup command")
	case made.Empty:
		fmt.Fprintf(log, "the backup command of %s succeeded, and left %s empty\n", p.Name, made.Backup)
	default:
		fmt.Fprintf(log, "made a backup of %s in %s on %s\n", p.Name, made.Backup, o.Member)
	}
	return nil
}
