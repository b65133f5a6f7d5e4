package patch

import (
	"context"
	"errors"
	"slices"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/internal/text/natural"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/model/target"
)

func allowCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("allow [PACKAGE[=VERSION]]", "Let later patches install a withheld update", 0, 1, nil)
	c.Long = c.Short + `.
A patch that has begun goes on without it, because its first hosts may not have tried it.`
	run := c.Flags().String("run", "", "allow all suspects of the run with this `ID`, in place of one package")
	except := c.Flags().StringSlice("except", nil, "with --run: keep these `PACKAGES` withheld, as the bad ones")
	c.RunE = func(c *cobra.Command, args []string) error {
		if (*run == "") == (len(args) == 0) {
			return cli.Usage(c, errors.New("name either a package, or a run with --run"))
		}
		if c.Flags().Changed("except") && (*run == "" || len(*except) == 0) {
			return cli.Usage(c, errors.New("--except needs --run, and the name of a package"))
		}
		if *run != "" {
			return a.WithGuards(c, func(api *client.Client) error { return allowRun(c.Context(), a, api, *run, *except) })
		}
		one, err := parsePackageVersion(args[0])
		if err != nil {
			return cli.Usage(c, err)
		}
		return a.WithGuards(c, func(api *client.Client) error {
			err := api.Allow(c.Context(), one.Package, one.Version)
			return a.Tell(err, "removed %s from the withheld versions", one)
		})
	}
	return c
}

// allowRun frees the suspects of a run. Those in except first become the operator's own entries, which it leaves.
func allowRun(ctx context.Context, a *cli.App, api *client.Client, run string, except []string) error {
	all, err := api.Withheld(ctx)
	if err != nil {
		return err
	}
	suspects := slices.DeleteFunc(all, func(w model.Withheld) bool { return w.Run == "" || !target.Is(run, w.Run) })
	var bad []model.Withheld
	for _, name := range except {
		i := slices.IndexFunc(suspects, func(w model.Withheld) bool { return name == w.Package || name == w.Source || name == w.String() })
		if i < 0 {
			return model.Problemf(model.NotFound,
				"%.70q is no suspect of the run %.70q: `theseus host withhold` lists the suspects", name, run)
		}
		bad = append(bad, suspects[i])
	}
	for _, w := range bad {
		_, err := api.Withhold(ctx, model.WithholdRequest{Package: w.Package, Version: w.Version, Reason: w.Reason})
		if err := a.Tell(err, "%s stays withheld", w); err != nil {
			return err
		}
	}
	var freed []string
	for _, w := range suspects {
		if !slices.Contains(bad, w) {
			freed = append(freed, w.String())
		}
	}
	if len(freed) == 0 && len(bad) > 0 {
		return nil
	}
	return a.Tell(api.AllowRun(ctx, run), "allowed %s", natural.List(freed, 20))
}
