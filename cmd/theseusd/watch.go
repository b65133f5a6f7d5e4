package main

import (
	"io"
	"log/slog"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/upgrader/self/binary"
)

// watchCommand returns the watcher, which monitors one attempt to run a new binary. The daemon starts it from
// the old binary before the swap.
func watchCommand(stderr io.Writer) *cobra.Command {
	return &cobra.Command{
		Use: "watch", Hidden: true, Short: "Watch a daemon while it starts a new binary",
		SilenceUsage: true, SilenceErrors: true, DisableFlagParsing: true,
		RunE: func(c *cobra.Command, args []string) error {
			return binary.Watch(c.Context(), args, binary.PutBack, slog.New(slog.NewTextHandler(stderr, nil)))
		},
	}
}
