package admin

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/logtail"
)

const (
	logPoll    = time.Second
	logsAtOnce = 32 // number of members queried concurrently
)

// LogsCommand returns `theseus logs`.
func LogsCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("logs", "Show the recent log of all members, merged by time", 0, 0, nil)
	c.Long = c.Short + `.

The endpoint fetches the lines, also without a leader. Each member keeps its
last 1 to 2 MiB across restarts, with the output of crashes. Only its host's
journal has older lines, those of the watcher and the service helper, and those
of a binary that failed before it opened its ports.

Times are in UTC, by each member's clock. Secrets are masked. With -o json each
line is one object. Members that do not answer are named on stderr; the command
fails only if none answers.`
	f := c.Flags()
	names := f.StringSlice("member", nil, "show only this member, by name or id (repeatable)")
	since := f.String("since", "", "show only lines of this age or time, as in 15m or 2026-12-24T18:00:00Z")
	level := f.String("level", "debug", "lowest level to show: debug, info, warn or error")
	limit := f.Int("limit", 200, "show only the newest lines, 0 for all; with --since the default is all")
	follow := f.BoolP("follow", "f", false, "print new lines until you interrupt it")
	c.RunE = func(c *cobra.Command, _ []string) (err error) {
		q := client.LogQuery{Level: *level, Limit: *limit}
		if *since != "" && !f.Changed("limit") {
			q.Limit = 0
		}
		if q.Since, err = parseSince(*since, time.Now()); err != nil {
			return cli.Usage(c, err)
		}
		switch {
		case !slices.Contains(model.LogLevels(), q.Level):
			return cli.Usage(c, fmt.Errorf("--level %q: expected debug, info, warn or error", q.Level))
		case q.Limit < 0:
			return cli.Usage(c, fmt.Errorf("--limit %d: expected 0 or more", q.Limit))
		case a.Asked() == "name":
			return cli.Usage(c, errors.New("--output name: log lines have no names"))
		}
		return a.With(c, func(api *client.Client) error {
			r := logReader{app: a, api: api}
			if err := r.choose(c.Context(), *names, q); err != nil {
				return err
			}
			if err := r.first(c.Context(), q.Limit); err != nil || !*follow {
				return err
			}
			return r.follow(c.Context())
		})
	}
	return c
}

func parseSince(text string, now time.Time) (time.Time, error) {
	if at, _, ok := timetext.Moment(text, now.Location()); ok || text == "" {
		return at, nil
	}
	age, err := timetext.Duration(text)
	if err != nil || age <= 0 {
		return time.Time{}, fmt.Errorf("--since %q: expected an age such as 15m, or a time such as 2026-12-24T18:00:00Z", text)
	}
	return now.Add(-age), nil
}

// logReader prints the logs of several members.
type logReader struct {
	app     *cli.App
	api     *client.Client
	sources []*logSource
}

// logSource is one member's log, and how far it has been read.
type logSource struct {
	peer        model.Peer
	query       client.LogQuery
	log         model.MemberLog // the last response
	err         error           // of the last request
	lastWarning string          // the last warning
}

func (r *logReader) choose(ctx context.Context, names []string, q client.LogQuery) error {
	var peers []model.Peer
	if _, err := r.api.Read(ctx, "system/consensus/peers", nil, &peers); err != nil {
		return err
	}
	slices.SortFunc(peers, func(a, b model.Peer) int { return natural.Compare(a.Name, b.Name) })
	var known []string
	for _, p := range peers {
		p.Name = cmp.Or(p.Name, p.ConsensusID)
		if known = append(known, p.Name); len(names) == 0 || slices.Contains(names, p.Name) || slices.Contains(names, p.ConsensusID) {
			r.sources = append(r.sources, &logSource{peer: p, query: q})
		}
	}
	for _, name := range names {
		if !slices.ContainsFunc(r.sources, func(s *logSource) bool { return s.peer.Name == name || s.peer.ConsensusID == name }) {
			return model.Problemf(model.NotFound, "there is no member %q; the members are %s", name, strings.Join(known, ", "))
		}
	}
	return nil
}

func (s *logSource) fetch(ctx context.Context, api *client.Client) {
	s.log, s.err = api.Log(ctx, s.peer.ConsensusID, s.query)
	if s.err == nil {
		s.query.After, s.query.Limit = s.log.Next, 0
	}
}

// first prints the newest lines of all members. It fails if none answers.
func (r *logReader) first(ctx context.Context, limit int) error {
	var g errgroup.Group
	g.SetLimit(logsAtOnce)
	for _, s := range r.sources {
		g.Go(func() error { s.fetch(ctx, r.api); return nil })
	}
	g.Wait()
	if len(r.sources) > 0 && !slices.ContainsFunc(r.sources, func(s *logSource) bool { return s.err == nil }) {
		return r.sources[0].err
	}
	return r.print(r.sources, limit)
}

// follow polls each member on its own, so that a hanging member does not delay the others.
func (r *logReader) follow(ctx context.Context) error {
	fetched, slots := make(chan *logSource, len(r.sources)), make(chan struct{}, logsAtOnce)
	tick := time.NewTicker(logPoll)
	defer tick.Stop()
	for idle := r.sources; ; {
		for _, s := range idle {
			go func() {
				slots <- struct{}{}
				s.fetch(ctx, r.api)
				<-slots
				fetched <- s
			}()
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-tick.C:
		}
		for idle = nil; len(fetched) > 0; {
			s := <-fetched
			if cli.Answered("", http.StatusUnauthorized, http.StatusForbidden)(s.err) {
				return s.err
			}
			idle = append(idle, s)
		}
		if err := r.print(idle, 0); err != nil {
			return err
		}
	}
}

// print merges the sources' last responses, prints the newest lines up to a limit, and then warns
// of gaps.
func (r *logReader) print(sources []*logSource, limit int) error {
	var lines []model.LogLine
	for _, s := range sources {
		lines = append(lines, s.log.Lines...)
	}
	slices.SortStableFunc(lines, func(a, b model.LogLine) int { return a.Time.Compare(b.Time) })
	if limit > 0 {
		lines = lines[max(0, len(lines)-limit):]
	}
	for _, l := range lines {
		if err := writeLogLine(r.app.Stdout, r.app.Asked(), l); err != nil {
			return err
		}
	}
	for _, s := range sources {
		warning := s.log.Note
		if s.err != nil {
			warning = s.err.Error()
		} else if s.log.Omitted > 0 && (limit == 0 || len(s.log.Lines) < limit) {
			warning = model.Counted(s.log.Omitted, "older line") + " did not fit into the response: select fewer with --level"
		}
		if warning != "" && warning != s.lastWarning {
			r.app.Tell(nil, "the log of %s is incomplete: %s", s.peer.Name, warning)
		}
		s.lastWarning = warning
	}
	return nil
}

// writeLogLine writes a line as text unless another format was requested. Text is the default even without a
// terminal, because logs are often piped to grep.
func writeLogLine(out io.Writer, format string, l model.LogLine) error {
	raw, err := json.Marshal(l)
	switch {
	case err != nil:
	case format == "json":
		_, err = fmt.Fprintf(out, "%s\n", raw)
	case format == "yaml":
		_, err = fmt.Fprintln(out, "---")
		err = errors.Join(err, table.Write(out, raw, format, 0, nil))
	default:
		_, err = fmt.Fprintln(out, logtail.Text(l))
	}
	return err
}
