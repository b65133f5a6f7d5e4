package admin

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

const casPath = "system/consensus/ca"

func caCommand(a *cli.App) *cobra.Command {
	c := a.Reader("ca", "Show the CA certificates that API clients need", table.Of(cas), casPath)
	c.Long = c.Short + ".\n\nDuring a rotation there are two: current signs now, and next signs after current is retired. Clients need both until then."
	onlyPEM := c.Flags().Bool("pem", false, "print only the certificates, for --ca-cert")
	show := c.RunE
	c.RunE = func(c *cobra.Command, args []string) error {
		if !*onlyPEM {
			return show(c, args)
		}
		return a.With(c, func(api *client.Client) error {
			var all []model.CA
			if _, err := api.Read(c.Context(), casPath, nil, &all); err != nil {
				return err
			}
			for _, ca := range all {
				if _, err := io.WriteString(a.Stdout, ca.Certificate); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return c
}

func cas(w io.Writer, all []model.CA) {
	table.Head(w, "STATE", "FINGERPRINT", "SINCE", "UNTIL", "NOT YET ON")
	for _, ca := range all {
		table.Row(w, ca.State, table.Short(ca.Fingerprint), ca.Since, ca.Until, strings.Join(ca.Pending, " "))
	}
	switch {
	case len(all) > 1 && all[1].Exposed:
		table.Row(w, "A removed voter also has the key of the next CA. Create another: theseus system ha rotate-ca")
	case len(all) > 1:
		table.Row(w, "Give both to every client (--pem prints them), then run: theseus system ha retire-ca")
	}
}

func changeCommand(a *cli.App, name, short, how, done string) *cobra.Command {
	return cli.Leaf(name, short, 0, 0, func(c *cobra.Command, _ []string) error {
		return a.Write(c, "POST", casPath+"/"+how, nil, "%s", done)
	})
}
