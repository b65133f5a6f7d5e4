package patch

import (
	"context"
	"io"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

// exitResult is the output of `maintenance exit`.
type exitResult struct {
	Name       string
	Unfinished []leftover
}

// leftover is work that a healthy host still needs.
type leftover struct {
	Kind string // packages, reboot, restart or unknown
	What string
}

// showExitResult asks the host for its unfinished work. The maintenance is over, so no answer changes the exit code.
func showExitResult(a *cli.App, c *cobra.Command, api *client.Client, name string) error {
	result := exitResult{Name: name, Unfinished: askLeftovers(c.Context(), api, name)}
	for _, one := range result.Unfinished {
		a.Tell(nil, "warning: %s: %s", name, one.What)
	}
	return cli.ShowValue(a, c, result, table.Of(func(io.Writer, exitResult) {}))
}

func askLeftovers(ctx context.Context, api *client.Client, name string) []leftover {
	const unknown = "it is unknown whether work is left: "
	all, err := api.HostsOn(ctx, name)
	if err != nil {
		return []leftover{{"unknown", unknown + err.Error()}}
	}
	if len(all) != 1 {
		return []leftover{{"unknown", unknown + "see `theseus host list`"}}
	}
	return leftoversOf(all[0])
}

func leftoversOf(h model.Host) []leftover {
	all := []leftover{}
	if h.Unfinished != "" {
		all = append(all, leftover{"packages", h.Unfinished})
	} else if h.Unknown != "" {
		all = append(all, leftover{"unknown", "the state of its packages is unknown: " + h.Unknown})
	}
	if h.NeedsReboot == model.NeedYes {
		return append(all, leftover{"reboot", "it needs a reboot: " + h.RebootReason})
	}
	if h.NeedsReboot == model.NeedUnknown && h.RebootReason != "" { // without a reason, Unknown has the cause
		all = append(all, leftover{"unknown", "the need for a reboot is unknown: " + h.RebootReason})
	}
	if restarts := describeRestarts(h); restarts != "" {
		all = append(all, leftover{"restart", "replaced code still runs in " + restarts})
	}
	return all
}
