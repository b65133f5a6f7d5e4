package admin

import (
	"bufio"
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/url"
	"slices"
	"strconv"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

const pageLimit = 1000 // entries per response

// wholeTrail returns the audit trail's lines, oldest first. An entry that is added during the read may evict
// an old one, so wholeTrail also fetches the added entries. That keeps the number of lines in each audit class
// right.
func wholeTrail(ctx context.Context, read readPage) ([][]byte, error) {
	lines, newest, err := linesAfter(ctx, read, 0)
	if err != nil || len(lines) == 0 {
		return lines, err
	}
	later, _, err := linesAfter(ctx, read, newest)
	return append(lines, later...), err
}

// readPage returns the newest lines before an index, newest first. Index 0 means no limit.
type readPage func(ctx context.Context, before uint64) ([]json.RawMessage, error)

func pagesOf(api *client.Client, consistent bool) readPage {
	return func(ctx context.Context, before uint64) (page []json.RawMessage, err error) {
		q := url.Values{"limit": {strconv.Itoa(pageLimit)}}
		if consistent {
			q.Set("consistent", "true")
		}
		if before > 0 {
			q.Set("before", strconv.FormatUint(before, 10))
		}
		_, err = api.Read(ctx, "audit", q, &page)
		return page, err
	}
}

// linesAfter returns the lines after an index, oldest first, and the newest index. It reads backwards from
// the newest, so the result has no gaps.
func linesAfter(ctx context.Context, read readPage, index uint64) (lines [][]byte, newest uint64, err error) {
	for before, more := uint64(0), true; more; {
		page, err := read(ctx, before)
		if err != nil {
			return nil, 0, err
		}
		more = len(page) == pageLimit
		for _, line := range page {
			var a model.Act
			var as bytes.Buffer
			if err := errors.Join(json.Unmarshal(line, &a), json.Compact(&as, line)); err != nil {
				return nil, 0, fmt.Errorf("read the audit trail: %w", err)
			}
			if a.Index <= index {
				more = false
				break
			}
			lines, newest, before = append(lines, as.Bytes()), max(newest, a.Index), a.Index
		}
	}
	slices.Reverse(lines)
	return lines, newest, nil
}

func exportCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("export", "Write the whole audit trail to stdout as JSON lines, oldest first", 0, 0, func(c *cobra.Command, _ []string) error {
		if err := cli.Without(c, "here: each line is a JSON value", "output", "format"); err != nil {
			return err
		}
		return a.With(c, func(api *client.Client) error {
			lines, err := wholeTrail(c.Context(), pagesOf(api, false))
			if err != nil {
				return err
			}
			to := bufio.NewWriter(a.Stdout)
			for _, line := range lines {
				to.Write(append(line, '\n')) // Flush returns its error
			}
			return to.Flush()
		})
	})
}

func verifyAuditCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("verify [FILE]", "Verify that the audit trail is unaltered, and that it matches an earlier export in FILE", 0, 1, nil)
	offline := c.Flags().Bool("offline", false, "verify only FILE, without contacting the cluster")
	c.RunE = func(c *cobra.Command, args []string) error {
		var earlier *export.Trail
		if len(args) == 1 {
			var err error
			if earlier, err = readExportedTrail(args[0]); err != nil {
				return err
			}
		}
		if *offline {
			if earlier == nil {
				return cli.Usage(c, fmt.Errorf("--offline needs the FILE of an export"))
			}
			if err := cli.Without(c, "with --offline, which contacts no member", "endpoint", "via", "insecure", "ca-cert"); err != nil {
				return err
			}
			return showVerifiedTrail(a, c, earlier, nil)
		}
		return a.With(c, func(api *client.Client) error {
			lines, err := wholeTrail(c.Context(), pagesOf(api, true))
			if err != nil {
				return err
			}
			now, err := export.ReadTrail(lines)
			if err == nil && earlier != nil {
				err = now.Continues(earlier)
			}
			if err != nil {
				return fmt.Errorf("the audit trail of the cluster was altered:\n%w", err)
			}
			return showVerifiedTrail(a, c, now, earlier)
		})
	}
	return c
}

// exportLimit is the size limit of an exported trail, in bytes.
const exportLimit = 256 << 20

// readExportedTrail reads and verifies an exported trail.
func readExportedTrail(name string) (*export.Trail, error) {
	raw, err := textfile.ReadFile(name, exportLimit)
	if err != nil {
		return nil, fmt.Errorf("read the export: %w", err)
	}
	trail, err := export.ReadTrail(bytes.FieldsFunc(raw, func(r rune) bool { return r == '\n' }))
	if err != nil {
		return nil, fmt.Errorf("%s was altered after the export:\n%w", name, err)
	}
	return trail, nil
}

// showVerifiedTrail prints the summary of a trail that passed verification.
func showVerifiedTrail(a *cli.App, c *cobra.Command, trail, earlier *export.Trail) error {
	all := trail.Summaries(earlier)
	if err := cli.ShowValue(a, c, all, table.Of(classesTable)); err != nil {
		return err
	}
	if trail.Unchained > 0 {
		fmt.Fprintf(a.Stderr, "changes cannot be detected in %s written before hash chaining began and not chained yet\n", model.Counted(trail.Unchained, "line"))
	}
	for _, s := range all {
		if s.Taken > 0 {
			fmt.Fprintf(a.Stderr, "the audit class %s predates hash chaining: changes to its entries are detectable only from log index %d\n", s.Class, s.Taken)
		}
	}
	return a.Tell(nil, "no change was found")
}

func classesTable(w io.Writer, all []export.TrailSummary) {
	table.Head(w, "CLASS", "LINES", "FIRST", "LAST", "IN FILE TOO")
	for _, s := range all {
		same := ""
		if s.Same > 0 {
			same = strconv.Itoa(s.Same)
		}
		table.Row(w, string(s.Class), strconv.Itoa(s.Lines), table.Seconds(s.First), table.Seconds(s.Last), same)
	}
}
