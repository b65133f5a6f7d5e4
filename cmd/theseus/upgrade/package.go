package upgrade

import (
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/model"
)

const packagePath = "system/upgrade/package"

func packageCommand(a *cli.App) *cobra.Command {
	return a.Reader("package", "Show the staged package: its signer, platforms and notes for operators", table.Of(packageTable), packagePath)
}

func packageTable(w io.Writer, p model.Package) {
	table.Optional(w, "version", p.Version)
	table.Row(w, "archive", p.Digest)
	table.Row(w, "signed by", signedBy(p))
	table.Row(w, "platforms", strings.Join(p.Platforms, ", "))
	for _, m := range p.Migrations {
		table.Row(w, "migration", m.Name+", phase "+string(m.Phase))
	}
	table.Text(w, "notes", p.Notes)
}

// signedBy returns the package's signing keys, under the names that the member has for them.
func signedBy(p model.Package) string {
	var names []string
	for _, key := range p.Keys {
		names = append(names, key.Name)
	}
	switch {
	case p.Signer == "":
		return "nobody"
	case !p.Trusted:
		return p.Signer + ", not trusted"
	}
	return p.Signer + ", trusted as " + strings.Join(names, ", ")
}

// showPackage prints the staged package.
func (g *guide) showPackage(api *client.Client) error {
	var p model.Package
	_, err := api.Read(g.c.Context(), packagePath, nil, &p)
	if err != nil {
		return err
	}
	g.write("the package, signed by " + signedBy(p))
	for line := range strings.Lines(p.Notes) {
		g.write("  " + strings.TrimRight(line, "\n"))
	}
	return nil
}
