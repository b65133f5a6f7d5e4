package main

import (
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/host/attempt"
)

func superviseMigrationCommand() *cobra.Command {
	return &cobra.Command{
		Use: attempt.Command, Short: "Run the attempt at a migration that a member has recorded", Hidden: true,
		Args: cobra.ExactArgs(3),
		RunE: func(c *cobra.Command, args []string) error {
			return attempt.Supervise(c.Context(), args[0], args[1], args[2])
		},
	}
}
