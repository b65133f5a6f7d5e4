package main

import (
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"os/user"
	"strconv"

	"github.com/coreos/go-systemd/v22/activation"
	"github.com/spf13/cobra"

	"github.com/theseusd/theseus"
	"github.com/theseusd/theseus/host"
	"github.com/theseusd/theseus/host/helper"
	"github.com/theseusd/theseus/host/rootcall"
	hostself "github.com/theseusd/theseus/host/self"
)

func serviceHelperCommand(stderr io.Writer) *cobra.Command {
	c := &cobra.Command{Use: "service-helper", Short: "Switch adopted services as root for a member (started by systemd)", Args: cobra.NoArgs}
	name := c.Flags().String("user", "theseus", "the user that the member runs as; only that user and root may call the helper")
	root := c.Flags().String("service-root", "", "prefix for all host paths of a service")
	c.RunE = func(c *cobra.Command, _ []string) error {
		listener, err := helperSocket()
		if err != nil {
			return err
		}
		member, err := user.Lookup(*name)
		if err != nil {
			return fmt.Errorf("--user: %w: name the user that theseusd runs as", err)
		}
		uid, err := strconv.Atoi(member.Uid)
		if err != nil {
			return err
		}
		units, err := hostself.Units(theseus.HostFiles)
		if err != nil {
			return err
		}
		server := helper.Server{Root: *root, Callers: []int{0, uid}, Log: slog.New(slog.NewTextHandler(stderr, nil)),
			Self: rootcall.Identity{Version: version, Units: units}}
		return server.Serve(c.Context(), listener)
	}
	return c
}

func finishSelfUpgradeCommand(stderr io.Writer) *cobra.Command {
	return &cobra.Command{
		Use: hostself.FinishCommand, Short: "Install the files that the root helper has prepared", Hidden: true, Args: cobra.NoArgs,
		RunE: func(c *cobra.Command, _ []string) error {
			return hostself.Helper{}.Finish(c.Context(), slog.New(slog.NewTextHandler(stderr, nil)))
		},
	}
}

// helperSocket returns the socket that systemd passed. It refuses one that the network can reach.
func helperSocket() (*net.UnixListener, error) {
	if passed, _ := activation.Listeners(); len(passed) == 1 {
		if listener, ok := passed[0].(*net.UnixListener); ok {
			return listener, nil
		}
	}
	return nil, errors.New("the helper needs one Unix socket from systemd: run `systemctl enable --now " + host.HelperUnit + "`")
}
