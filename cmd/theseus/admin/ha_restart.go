package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// restartSilence is how long the endpoint may be unreachable. It is longer than the cluster waits for a
// member.
const restartSilence = 6 * time.Minute

// RestartCommand returns `theseus system restart`.
func RestartCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("restart", "Restart the members one at a time, to apply changed settings", 0, 0, nil)
	c.Long = c.Short + `.

Every member first checks its settings and the files that they name; a problem on any member
exits with 6 and restarts none. Then each member drains and re-executes, the leader last, and
is healthy and caught up before the next begins. The first failure stops the restart.

A change of data-dir, listen, raft-listen or advertise is refused. These settings, and changes
to the daemon's flags or environment, need a restart by its supervisor.

The restart is a job, and continues without this command; theseus jobs cancel stops it.`
	ignore := c.Flags().StringSlice("ignore", nil, "quorum: accept that a cluster of one or two voters pauses while a voter restarts")
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return restartMembers(a, c, api, *ignore) })
		})
	}
	return c
}

func restartMembers(a *cli.App, c *cobra.Command, api *client.Client, ignore []string) error {
	var j model.Job
	_, err := api.Write(c.Context(), http.MethodPost, "system/restart", map[string][]string{"ignore": append([]string{}, ignore...)}, &j)
	if err != nil {
		return cli.GaveUp(c.Context(), cli.Misread(c, err), "the restart may have been started: see theseus jobs list")
	}
	continues := "the restart continues; follow it with theseus jobs log " + j.ID + " --follow"
	raw, j, err := followRestart(c.Context(), a, api, j.ID)
	if err != nil {
		if err = cli.UnlessWaited(c.Context(), err, continues); !errors.Is(c.Context().Err(), context.DeadlineExceeded) {
			a.Tell(nil, "%s", continues)
		}
		return err
	}
	if a.Lines() != a.Stdout {
		if err := a.Show(c, raw, table.Of(JobTable)); err != nil {
			return err
		}
	}
	switch j.State {
	case model.JobFailed:
		return fmt.Errorf("the restart stopped after %d of %d members: %s", j.Done, j.Total, j.Error)
	case model.JobCanceled:
		return fmt.Errorf("the restart was canceled after %d of %d members", j.Done, j.Total)
	}
	return a.Tell(nil, "restarted %s", model.Counted(int(j.Total), "member"))
}

// restartLine returns line i of a restart's log for display, or "" to hide it. It leaves out the member that runs
// the job, which a reader would mistake for the member that restarts. `theseus jobs log` shows every line.
func restartLine(j model.Job, i int) string {
	var kind model.JobLine
	if k := i - len(j.Log) + len(j.LogKinds); k >= 0 {
		kind = j.LogKinds[k]
	}
	switch kind {
	case model.JobLineRunner:
		return ""
	case model.JobLineFailure:
		at, text, _ := strings.Cut(j.Log[i], " ")
		_, text, _ = strings.Cut(text, ": ")
		return at + " " + text
	}
	return j.Log[i]
}

// followRestart prints the job's log until the job ends. If the endpoint stays unreachable, for example
// because that member cannot start, it asks the other members.
func followRestart(ctx context.Context, a *cli.App, api *client.Client, id string) (raw json.RawMessage, j model.Job, err error) {
	members, last := append([]*client.Client{api}, otherMembers(ctx, api)...), ""
	for heard := time.Now(); ; {
		_, err := members[0].Read(ctx, client.Path("jobs", id), url.Values{"consistent": {"true"}}, &raw)
		if err == nil {
			j, err = table.Decode[model.Job](raw)
		}
		var unreachable *client.Unreachable
		switch {
		case err == nil:
			heard = time.Now()
		case time.Since(heard) < restartSilence && (errors.As(err, &unreachable) || cli.Answered("", http.StatusBadGateway, http.StatusServiceUnavailable, http.StatusGatewayTimeout)(err)):
			members = append(members[1:], members[0])
		default:
			return raw, j, err
		}
		for i := len(j.Log) - len(LogLinesAfter(j.Log, last)); i < len(j.Log); i++ {
			if line := restartLine(j, i); line != "" {
				fmt.Fprintln(a.Lines(), table.Printable(line))
			}
			last = j.Log[i]
		}
		if j.State.Over() || j.State == model.JobFailed {
			return raw, j, nil
		}
		if !sleep.For(ctx, LogEvery) {
			return raw, j, ctx.Err()
		}
	}
}

// otherMembers returns clients for up to two further members. They are only a fallback, so errors are dropped.
func otherMembers(ctx context.Context, api *client.Client) (others []*client.Client) {
	var peers []model.Peer
	if _, err := api.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return nil
	}
	for _, p := range peers {
		if p.ApiUrl == api.Endpoint() || len(others) == 2 {
			continue
		}
		if other, err := api.Via(ctx, p.ConsensusID); err == nil {
			others = append(others, other)
		}
	}
	return others
}
