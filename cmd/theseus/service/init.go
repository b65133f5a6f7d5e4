package service

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/host/recipe"
	"github.com/theseusd/theseus/model"
)

func initCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("init "+strings.Join(recipe.Names(), "|"), "Write the manifest of a service from a recipe", 1, 1, func(c *cobra.Command, args []string) error {
		text, err := recipe.Text(args[0])
		if err != nil {
			return cli.Usage(c, err)
		}
		if text, err = adaptRecipe(c.Context(), args[0], text); err != nil {
			return err
		}
		file := args[0] + ".yaml"
		return a.Tell(writeNew(file, text), "wrote %[1]s.yaml: follow its comments, then run theseus package build %[1]s.yaml --key KEY -o %[1]s.zip", args[0])
	})
	c.ValidArgs = recipe.Names()
	return cli.Offline(c)
}

// writeNew writes a file that must not exist yet.
func writeNew(file string, text []byte) error {
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return model.Problemf(model.Conflict, "%s exists already: edit it, or move it away and run this again", file)
	}
	if err != nil {
		return fmt.Errorf("write the manifest: %w", err)
	}
	_, err = f.Write(text)
	if err := errors.Join(err, f.Close()); err != nil {
		return fmt.Errorf("write the manifest: %w", errors.Join(err, os.Remove(file)))
	}
	return nil
}
