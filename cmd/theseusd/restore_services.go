package main

import (
	"io"
	"log/slog"
	"os"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseusd/config"
	"github.com/theseusd/theseus/upgrader"
)

// restoreServicesCommand is run by the removal of the deb or rpm, as root, once the member has stopped.
func restoreServicesCommand(stderr io.Writer) *cobra.Command {
	c := &cobra.Command{
		Use: "restore-services", Short: "Start and undrain the services that a stopped member has taken out", Hidden: true, Args: cobra.NoArgs,
	}
	config.DefineFlags(c.Flags())
	c.RunE = func(c *cobra.Command, _ []string) error {
		conf, err := config.Load(c.Flags(), os.LookupEnv)
		if err != nil {
			return err
		}
		return upgrader.RestoreServices(c.Context(), conf.Name, conf.DataDir, conf.ServiceRoot, slog.New(slog.NewTextHandler(stderr, nil)))
	}
	return c
}
