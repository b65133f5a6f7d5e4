package upgrade

import (
	"cmp"
	"errors"
	"io"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/staging"
)

func releaseCommand(a *cli.App) *cobra.Command {
	return cli.Group("release", "Sign and verify the checksum file of a release", signReleaseCommand(a), verifyReleaseCommand(a))
}

func signReleaseCommand(a *cli.App) *cobra.Command {
	var key keyFlags
	c := cli.Leaf("sign SHA256SUMS --key KEY", "Sign a checksum file, if the files in its directory match", 1, 1, func(c *cobra.Command, args []string) error {
		k, err := key.load()
		if err != nil {
			return err
		}
		if k == nil {
			return cli.Usage(c, errors.New("--key KEY is missing"))
		}
		err = staging.SignRelease(args[0], *k)
		return a.Tell(err, "signed %s with key %s: the signature is in %s", args[0], k.ID(), SignaturesOf(args[0]))
	})
	key.define(c.Flags(), "file with the private key")
	return c
}

func verifyReleaseCommand(a *cli.App) *cobra.Command {
	var keys []string
	c := cli.Leaf("verify SHA256SUMS --trusted-key KEY", "Verify a checksum file and the release files in its directory", 1, 1, func(c *cobra.Command, args []string) error {
		if len(keys) == 0 {
			return cli.Usage(c, errors.New("no trusted key: give --trusted-key KEY"))
		}
		if _, err := a.Format(c); err != nil {
			return err
		}
		trust, err := loadTrust(a, keys, false)
		if err != nil {
			return err
		}
		r, err := staging.VerifyRelease(args[0], trust)
		if err != nil {
			return err
		}
		return cli.ShowValue(a, c, releaseOutput{r.Signer, r.Files, r.Missing}, table.Of(releasedTable))
	})
	c.Flags().StringArrayVar(&keys, "trusted-key", nil, "trusted public key, or a file of keys (repeatable)")
	return c
}

// releaseOutput is the output for a verified release.
type releaseOutput struct {
	Signer  string   `json:"signer"`
	Files   []string `json:"files"`
	Missing []string `json:"missing,omitempty"`
}

func releasedTable(w io.Writer, r releaseOutput) {
	table.Row(w, "signed by", cmp.Or(r.Signer, "nobody"))
	for _, name := range r.Files {
		table.Row(w, name, "matches")
	}
	for _, name := range r.Missing {
		table.Row(w, name, "not here")
	}
}
