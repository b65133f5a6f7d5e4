package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/model"
)

func checkConfigCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "check-config", Short: "Check the settings without starting a member",
		Long: `Check the settings without starting a member.

Reads the flags, the environment and the configuration file as at startup, along with
the trusted keys and the certificate. It changes nothing, opens no port and
does not look at the data directory, so it can run beside a member.`,
		Args: cobra.NoArgs, SilenceUsage: true, SilenceErrors: true,
	}
	config.DefineFlags(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		conf, err := config.Load(c.Flags(), os.LookupEnv)
		if err != nil {
			return err
		}
		if _, err := conf.Trust(); err != nil {
			return err
		}
		if err := certificateFiles(conf).Check(); err != nil {
			return err
		}
		if err := model.CheckMemberName(conf.Name); err != nil { // only a warning, because an existing member still starts
			c.PrintErrf("warning: a new member would not start, and an existing one keeps its name; choose a different --name: %v\n", err)
		}
		_, err = fmt.Fprintln(c.OutOrStdout(), "the settings are valid")
		return err
	}
	return c
}
