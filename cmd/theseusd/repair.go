package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/theseusd/theseus/cluster/datadir"
	"github.com/theseusd/theseus/cmd/theseusd/config"
)

// repairCommand returns the command that repairs a cluster whose members all stop at the same log entry.
func repairCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "repair --skip INDEX --digest SHA256", Short: "Skip a log entry that no member can apply", Args: cobra.NoArgs,
		Long: `Make this member skip one log entry at its next start.

Use it only if no version of theseusd can apply that entry, and the cluster has no leader because
members have stopped at it. They log its index and digest. Run the command on a majority of the
members, then restart them; the others follow automatically. Only the change in that entry
is lost. See docs/recovery.md.`,
		SilenceUsage: true, SilenceErrors: true,
	}
	config.DefineFlags(c.Flags())
	c.Flags().VisitAll(func(f *pflag.Flag) { f.Hidden = f.Name != "data-dir" && f.Name != "config" })
	var e datadir.LogEntry
	c.Flags().Uint64Var(&e.Index, "skip", 0, "index of the log entry")
	c.Flags().StringVar(&e.Digest, "digest", "", "SHA-256 of the log entry")
	c.RunE = func(c *cobra.Command, _ []string) error {
		conf, err := config.Load(c.Flags(), os.LookupEnv)
		if err != nil {
			return err
		}
		if err := datadir.AskToSkip(conf.DataDir, e); err != nil {
			return err
		}
		_, err = fmt.Fprintf(c.OutOrStdout(), "log entry %d will be skipped when the member in %s is started: restart it now\n", e.Index, conf.DataDir)
		return err
	}
	return c
}
