package main

import (
	"errors"
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

// healCommand returns the command that a supervisor runs from the previous binary before each start.
func healCommand(stderr io.Writer) *cobra.Command {
	return &cobra.Command{
		Use: "heal", Hidden: true, Short: "Restore the previous binary if the new one does not start",
		SilenceUsage: true, SilenceErrors: true, DisableFlagParsing: true,
		RunE: func(_ *cobra.Command, args []string) error {
			return binary.Heal(args, binary.PutBack, slog.New(slog.NewTextHandler(stderr, nil)))
		},
	}
}

// seedCommand returns the command that the deb's or rpm's unit runs from the packaged binary before each
// start.
func seedCommand() *cobra.Command {
	c := &cobra.Command{
		Use: "seed --binary FILE", Hidden: true, Short: "Install this binary for a member's first start", Args: cobra.NoArgs,
		SilenceUsage: true, SilenceErrors: true,
	}
	path := c.Flags().String("binary", "", "path of the binary that the supervisor starts")
	c.RunE = func(*cobra.Command, []string) error {
		if *path == "" {
			return errors.New("seed: --binary FILE is missing: path of the binary that the supervisor starts")
		}
		return binary.Seed(*path)
	}
	return c
}
