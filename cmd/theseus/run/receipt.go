package run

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

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/internal/text/textfile"
	"github.com/theseusd/theseus/internal/text/timetext"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
	"github.com/theseusd/theseus/store/export"
	"github.com/theseusd/theseus/upgrader/report/view"
)

// ReceiptCommand returns `theseus system upgrade receipt`.
func ReceiptCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("receipt [ID]", "Show and verify the signed receipt of a past upgrade (default: the last one)", 0, 1, nil)
	c.Long = c.Short + `.

A receipt records who approved the upgrade, each member's version before and after, and
the impact on clients. The JSON output includes the cluster's signature. Save it with the CA:

  theseus system upgrade receipt -o json > receipt.json
  theseus system ha ca --pem > ca.pem

These two files are enough to verify it offline:

  theseus system upgrade receipt --file receipt.json --ca-cert ca.pem

With several files it also verifies that each receipt follows the one before.`
	files := c.Flags().StringArray("file", nil, "verify the receipt in this file offline (repeatable)")
	pem := c.Flags().Bool("pem", false, "print the CA from the time of the receipt ID, which a rotation or a restore may have replaced")
	c.RunE = func(c *cobra.Command, args []string) error {
		if *pem && (len(args) == 0 || len(*files) > 0) {
			return cli.Usage(c, errors.New("--pem needs an ID, and no --file"))
		}
		if *pem {
			return a.With(c, func(api *client.Client) error {
				ca, err := keptCA(c.Context(), api, args[0])
				if err == nil {
					_, err = a.Stdout.Write(ca)
				}
				return err
			})
		}
		if len(*files) == 0 {
			return a.With(c, func(api *client.Client) error { return showReceipt(a, c, api, strings.Join(args, "")) })
		}
		if len(args) > 0 {
			return cli.Usage(c, errors.New("ID has no effect with --file: the receipt identifies its upgrade"))
		}
		if err := cli.Without(c, "with --file, which works offline", "endpoint", "via", "insecure"); err != nil {
			return err
		}
		return verifyFiles(a, c, *files)
	}
	return c
}

// showReceipt prints a stored receipt. An empty id selects the last upgrade that ended.
func showReceipt(a *cli.App, c *cobra.Command, api *client.Client, id string) error {
	var all []view.Past
	if _, err := api.Read(c.Context(), "system/upgrade/history", nil, &all); err != nil {
		return err
	}
	of := view.Past{ID: id}
	if i := slices.IndexFunc(all, func(p view.Past) bool { return id == "" || target.Is(id, p.ID) }); i >= 0 {
		of = all[i]
	} else if id == "" {
		return model.Problemf(model.NotFound, "no upgrade has ended yet")
	}
	signed, r, err := awaitReceipt(c.Context(), api, of)
	verdict := "verified: the cluster has signed this receipt"
	if unknown := new(export.UnknownCAError); errors.As(err, &unknown) {
		if ca, lack := keptCA(c.Context(), api, of.ID); lack == nil {
			r, err = export.VerifyReceipt(signed, ca)
			verdict = "verified with an earlier CA, which the cluster has kept: `theseus system upgrade receipt " + of.ID + " --pem` prints it"
		}
	}
	if err != nil {
		return err
	}
	raw, err := json.Marshal(signed)
	if err != nil {
		return err
	}
	if outdated(r, of) {
		verdict += fmt.Sprintf("; the upgrade's outcome has since changed to %q, and no receipt for that is signed yet", of.Outcome)
	}
	return a.Tell(a.Show(c, raw, func(w io.Writer, _ json.RawMessage) error {
		receiptTable(w, r)
		return nil
	}), "%s", verdict)
}

const (
	receiptLimit = 10 * time.Second // for the cluster to sign the receipt
	receiptEvery = 200 * time.Millisecond
)

// awaitReceipt waits for an upgrade's receipt. The cluster signs it a few seconds after the end; until then
// it is missing or has an outdated outcome.
func awaitReceipt(ctx context.Context, api *client.Client, of view.Past) (signed model.SignedReceipt, r model.Receipt, err error) {
	for began := time.Now(); ; {
		signed, r, err = readReceipt(ctx, api, of.ID)
		refused := new(model.Error)
		none := errors.As(err, &refused) && refused.Code == http.StatusNotFound
		if !(none && justEnded(of) || err == nil && outdated(r, of)) || time.Since(began) > receiptLimit {
			return signed, r, err
		}
		select {
		case <-ctx.Done():
			return signed, r, ctx.Err()
		case <-time.After(receiptEvery):
		}
	}
}

func justEnded(of view.Past) bool {
	return time.Since(timetext.Stored(of.Ended)) < time.Minute
}

func outdated(r model.Receipt, of view.Past) bool {
	return of.Outcome != "" && r.Outcome != of.Outcome
}

// readReceipt fetches a receipt and verifies it against the cluster's CAs.
func readReceipt(ctx context.Context, api *client.Client, id string) (signed model.SignedReceipt, r model.Receipt, err error) {
	if _, err := api.Read(ctx, client.Path("system", "upgrade", "history", id, "receipt"), nil, &signed); err != nil {
		return signed, r, err
	}
	var cas []model.CA
	if _, err := api.Read(ctx, "system/consensus/ca", nil, &cas); err != nil {
		return signed, r, err
	}
	var pem strings.Builder
	for _, ca := range cas {
		pem.WriteString(ca.Certificate)
	}
	r, err = export.VerifyReceipt(signed, []byte(pem.String()))
	if unknown := new(export.UnknownCAError); errors.As(err, &unknown) {
		err = fmt.Errorf("%w; if the CA was replaced since, verify it with --file and the CA certificate in use at that time", err)
	}
	return signed, r, err
}

func keptCA(ctx context.Context, api *client.Client, id string) ([]byte, error) {
	var ca model.CA
	_, err := api.Read(ctx, client.Path("system", "upgrade", "history", id, "receipt", "ca"), nil, &ca)
	return []byte(ca.Certificate), err
}

// verifyFiles verifies receipts without a member.
func verifyFiles(a *cli.App, c *cobra.Command, names []string) error {
	cas, err := a.CACert()
	if err != nil {
		return err
	}
	if cas == nil {
		return cli.Usage(c, errors.New("--file needs the CA certificate of the cluster: --ca-cert FILE; `theseus system ha ca --pem` prints it, and every member has it as tls/ca.pem in its data directory"))
	}
	all, by := []model.Receipt{}, map[string]model.Receipt{}
	for _, name := range names {
		raw, err := textfile.ReadFile(name, 4*textfile.Limit)
		if err != nil {
			return fmt.Errorf("read the receipt: %w", err)
		}
		signed, err := export.ReadReceipt(raw)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		r, err := export.VerifyReceipt(signed, cas)
		if err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		all, by[export.ReceiptDigest(signed)] = append(all, r), r
	}
	linked, err := export.CheckReceiptChain(by)
	if err != nil {
		return err
	}
	err = cli.ShowValue(a, c, all, func(w io.Writer, _ json.RawMessage) error {
		for i, r := range all {
			if i > 0 {
				table.Row(w, "")
			}
			receiptTable(w, r)
		}
		return nil
	})
	verdict := "verified: the cluster of this CA has signed " + model.Counted(len(all), "receipt")
	if len(all) > 1 {
		verdict += fmt.Sprintf(", and %d of them link to the previous receipt", linked)
	}
	return a.Tell(err, "%s", verdict)
}

func receiptTable(w io.Writer, r model.Receipt) {
	table.Row(w, "receipt", fmt.Sprintf("%d, signed by %s at %s", r.Number, r.By, table.Seconds(r.Signed)))
	view := ViewOf(client.Upgrade{Restart: r.Restart, Hosts: r.Hosts})
	if !view.Traits().Upgrade {
		table.Row(w, "id", r.Upgrade)
	} else {
		table.Row(w, "upgrade", r.Upgrade)
	}
	table.Optional(w, "service", r.Service)
	subjectRow(w, view.Traits(), receiptVersions(r))
	table.Row(w, "outcome", Outcome(r.Outcome, r.AskedBy))
	table.Said(w, "reason", r.Final)
	table.Row(w, "staged by", r.StagedBy)
	if view.Traits().Upgrade {
		table.Row(w, "approved by", approvedBy(r.Approved))
	} else { // that user has approved no update
		table.Row(w, "ordered by", approvedBy(r.Approved))
	}
	table.Said(w, "updates approved by", updateApprovals(r.Members)...)
	if len(r.Ignored) > 0 {
		table.Row(w, "overrides", "--ignore "+strings.Join(r.Ignored, ","))
	}
	table.Said(w, "accepted alerts", table.First(w, r.Alerts, NotesShown)...)
	if r.Forced {
		table.Row(w, "forced", "yes, started with --force")
	}
	table.Row(w, "started", table.Seconds(r.Started))
	table.Row(w, "ended", table.Seconds(r.Ended))
	if r.NoReturn != "" {
		table.Row(w, "point of no return", table.Seconds(r.NoReturn))
	}
	table.Optional(w, "migrations done", strings.Join(r.Migrated, ", "))
	table.Optional(w, "migrations left", strings.Join(r.Unmigrated, ", "))
	table.Optional(w, "archive", r.Archive)
	table.Said(w, "not run on first hosts", table.First(w, r.Untried, NotesShown)...)
	table.Said(w, "superseded", table.First(w, r.Superseded, NotesShown)...)
	table.Row(w, "")
	view.WriteReceipt(w, r)
}

func (upgradeView) WriteReceipt(w io.Writer, r model.Receipt) {
	if r.Service != "" {
		receiptHosts(w, r.Members)
		return
	}
	table.Head(w, "MEMBER", "OUT OF SERVICE", "LONGEST STALL", "FAILED PROBES", "VERSION", "IMAGE", "CAPABILITIES")
	for _, m := range r.Members {
		failed := fmt.Sprintf("%d of %d", m.Failed, m.Probes)
		if m.Probes == 0 {
			failed = "not probed"
		}
		table.Row(w, m.Name, m.Out, m.Stall, failed, change(m.Ran, func(e model.Executable) string { return e.Version }),
			change(m.Ran, func(e model.Executable) string { return table.Short(e.Image) }),
			change(m.Ran, func(e model.Executable) string { return e.Capabilities }))
	}
}

func receiptVersions(r model.Receipt) string {
	if r.Service != "" && !r.Restart && r.From == r.To {
		return r.To + ", a new build of the same version"
	}
	return versions(r.From, r.To, r.Restart)
}

func receiptHosts(w io.Writer, hosts []model.ReceiptMember) {
	slices.SortFunc(hosts, func(a, b model.ReceiptMember) int { return natural.Compare(a.Service+" "+a.Name, b.Service+" "+b.Name) })
	table.Head(w, "SERVICE", "HOST", "STEP", "VERSION", "IMAGE")
	for _, m := range hosts {
		table.Row(w, m.Service, m.Name, string(m.Step), change(m.Ran, func(e model.Executable) string { return e.Version }),
			change(m.Ran, func(e model.Executable) string { return table.Short(e.Image) }))
	}
}

func approvedBy(by model.Approval) string {
	if by.By == "" {
		return "not known"
	}
	return fmt.Sprintf("%s, from %s through %s at %s (audit index %d)", by.By, by.From, by.Through, table.Seconds(by.At), by.Index)
}

// change lists the successive values of one property of the binaries that a member ran, as in "a -> b".
func change(ran []model.Executable, of func(model.Executable) string) string {
	var all []string
	for _, e := range ran {
		text := of(e)
		if text == "" {
			text = "none"
		}
		if len(all) == 0 || all[len(all)-1] != text {
			all = append(all, text)
		}
	}
	return strings.Join(all, " -> ")
}

func updateApprovals(members []model.ReceiptMember) (lines []string) {
	for _, m := range members {
		for _, one := range cmp.Or(m.Host, &model.HostWork{}).Approvals {
			line := one.By + " at " + table.Seconds(one.At) + ", list " + one.Digest
			if one.Now {
				line += ", with --now"
			}
			lines = append(lines, line)
		}
	}
	slices.Sort(lines)
	return slices.Compact(lines)
}
