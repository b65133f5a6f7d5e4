package upgrade

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/sleep"
	"github.com/theseusd/theseus/model"
)

// uploadRetryLimit is how long an upload is retried without progress.
const uploadRetryLimit = 5 * time.Minute

func stageCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("stage FILE", "Upload a package to every member without installing it", 1, 1, nil)
	c.Long = c.Short + `.

Only the bytes that the cluster lacks are sent. If the connection breaks, the
upload is resumed, through the next endpoint if THESEUS_ENDPOINT names several. The
same command resumes it too, within a day.
` + FileHelp
	exclude := c.Flags().StringSlice("exclude", nil, "do not wait for this member, by name or id (repeatable)")
	wait := cli.MaxWait(c.Flags())
	c.RunE = func(c *cobra.Command, args []string) error {
		if err := CheckFileName(c, args[0]); err != nil {
			return err
		}
		return wait(c, func() error {
			return a.With(c, func(api *client.Client) error { return stageFile(a, c, api, args[0], *exclude) })
		})
	}
	return c
}

func stageFile(a *cli.App, c *cobra.Command, api *client.Client, file string, exclude []string) error {
	in, err := OpenFile(a, c, file)
	if err != nil {
		return err
	}
	defer in.Close()
	blob, _, err := Stage(a, c, api, in, exclude)
	if err != nil {
		return err
	}
	raw, err := json.Marshal(blob)
	if err != nil {
		return err
	}
	return a.ShowChanged(c, raw, func(w io.Writer, _ json.RawMessage) error {
		table.Row(w, "archive", blob.Path)
		table.Row(w, "size", table.Size(blob.Size))
		return nil
	})
}

// Stage uploads a package and shows the progress.
func Stage(a *cli.App, c *cobra.Command, api *client.Client, in *File, exclude []string) (blob model.BlobInfo, created bool, err error) {
	if err := refuseSkippedStops(c.Context(), api, in); err != nil {
		return blob, false, err
	}
	p := a.Progress(in, in.Size, "the package is being checked")
	ctx, cancel := context.WithCancel(c.Context())
	defer cancel()
	waits := &uploadWaits{api: api, progress: p, digest: in.Digest}
	go waits.explain(ctx, a.ExplainAfter)
	if in.Digest == "" {
		blob, created, err = api.Stage(c.Context(), p, in.Size, exclude...)
		p.End()
	} else {
		blob, created, err = upload(a, c, api, in, exclude, p)
	}
	if err != nil {
		return blob, false, notStaged(c.Context(), suggestHops(c.Context(), api, in.Item, err))
	}
	if !created {
		return blob, false, a.Tell(nil, "this package is staged already")
	}
	return blob, true, a.Tell(nil, "%s", stagedOn(exclude))
}

// stagedOn describes which members have the package. Excluded members receive it later through the Raft log.
func stagedOn(exclude []string) string {
	if len(exclude) == 0 {
		return "staged on every member"
	}
	return fmt.Sprintf("staged on every member except %s: a member that was left out receives the package when it is up", strings.Join(exclude, ", "))
}

// slotLimit is how long an upload waits for a member that is receiving too many others.
const slotLimit = 15 * time.Minute

func lacksSlot(err error) bool {
	refusal, is := errors.AsType[*model.Error](err)
	return is && refusal.Model == model.UploadSlots
}

// upload sends the bytes that the cluster lacks. It waits for a slot, and resumes after a broken connection.
func upload(a *cli.App, c *cobra.Command, api *client.Client, in *File, exclude []string, p *cli.Progress) (model.BlobInfo, bool, error) {
	whole := client.Upload{Archive: in.File, Size: in.Size, Digest: in.Digest, Exclude: exclude, Patience: uploadRetryLimit, At: p.At, Lost: p.Cut}
	blob, created, sent, err := api.Upload(c.Context(), whole)
	if lacksSlot(err) {
		p.Waiting(err.Error())
	}
	for until := time.Now().Add(slotLimit); lacksSlot(err) && time.Now().Before(until) && sleep.For(c.Context(), pollEvery); {
		blob, created, sent, err = api.Upload(c.Context(), whole)
	}
	p.End()
	if err == nil && sent.Resumed > 0 && (created || sent.Bytes > 0) {
		err = a.Tell(nil, "upload resumed at %s of %s; %s sent twice", table.Size(sent.Resumed), table.Size(in.Size), table.Size(sent.Twice(in.Size)))
	}
	return blob, created, err
}

// notStaged explains the state of an upload that --max-wait cut short.
func notStaged(ctx context.Context, err error) error {
	return cli.GaveUp(ctx, err, "the run was not started, and does not start by itself. The data received so far is "+
		"kept for a day: the same command resumes the upload, "+
		"and theseus system upgrade status shows whether the package is staged")
}

// inlineLimit is the timeout for the inline upgrade of a single server.
const inlineLimit = 15 * time.Minute

// inline upgrades a single server in one request, and waits until it runs another version.
func inline(a *cli.App, c *cobra.Command, api *client.Client, in *File, before string) error {
	p := a.Progress(in, in.Size, "the server is checking the package")
	blob, err := api.Inline(c.Context(), p, in.Size)
	p.End()
	if err != nil {
		return cli.GaveUp(c.Context(), err,
			"the server may have accepted the package: theseus info get shows the version")
	}
	if err := a.Tell(nil, "accepted: %s, %s; waiting for a version other than %s", blob.Path, table.Size(blob.Size), before); err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(c.Context(), inlineLimit)
	defer cancel()
	version, err := otherVersion(ctx, api, before)
	if err != nil {
		return cli.UnlessWaited(c.Context(), err, "the upgrade continues; theseus info get shows the version")
	}
	_, err = fmt.Fprintln(a.Stdout, table.Printable(before+" -> "+version))
	return err
}

// otherVersion waits until the server reports a version other than before.
func otherVersion(ctx context.Context, api *client.Client, before string) (string, error) {
	look := time.NewTicker(time.Second)
	defer look.Stop()
	for {
		var info model.Info
		_, err := api.Read(ctx, "info", nil, &info)
		if err == nil && info.Version != before {
			return info.Version, nil
		}
		select {
		case <-look.C:
		case <-ctx.Done():
			return "", errors.Join(fmt.Errorf("the server still reports version %s: %w", before, ctx.Err()), err)
		}
	}
}
