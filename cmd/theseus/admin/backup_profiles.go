package admin

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
	"github.com/theseusd/theseus/model"
)

// profileRestore is `backup restore` with --profile.
type profileRestore struct {
	app     *cli.App
	options client.ProfileRestoreOptions
}

func profileRestoreFlags(a *cli.App, c *cobra.Command) *profileRestore {
	p := &profileRestore{app: a}
	c.Flags().StringSliceVar(&p.options.Profiles, "profile", nil, "restore only these profiles, into a running cluster (separated by commas, or repeated)")
	c.Flags().BoolVar(&p.options.DryRun, "dry-run", false, "with --profile: only show what would change")
	c.Flags().BoolVar(&p.options.Force, "force", false, "with --profile: accept a backup whose migration state differs from the cluster's")
	return p
}

// requested reports whether single profiles are to be restored.
func (p *profileRestore) requested(c *cobra.Command) (bool, error) {
	switch {
	case slices.Contains(p.options.Profiles, ""), c.Flags().Changed("profile") && len(p.options.Profiles) == 0:
		return false, cli.Usage(c, errors.New("--profile is empty: name a profile"))
	case len(p.options.Profiles) > 0:
		return true, nil
	case p.options.DryRun: // even if set in the environment, since a full restore has no dry run
		return false, cli.Usage(c, errors.New("--dry-run needs --profile"))
	}
	return false, cli.Without(c, "without --profile", "force")
}

var storedBackupName = lazyregexp.New(`^(manual|auto|scheduled)-.*\.backup$`)

// run restores from a file, or from the stored backup of that name if there is no such file.
func (p *profileRestore) run(c *cobra.Command, source string, yes bool) error {
	_, err := readBackupArgument(source)
	if errors.Is(err, fs.ErrNotExist) && filepath.Base(source) == source && storedBackupName.MatchString(source) {
		p.options.Stored = source
	} else if err != nil {
		return err
	}
	return p.app.With(c, func(api *client.Client) error {
		if !yes && !p.options.DryRun {
			shown, err := p.confirm(c, api, source)
			if err != nil {
				return err
			}
			api = api.Confirming(shown)
		}
		result, err := sendProfileRestore(c, api, source, p.options)
		if err != nil {
			return err
		}
		raw, err := json.Marshal(result)
		if err != nil {
			return err
		}
		return p.app.ShowChanged(c, raw, table.Of(profileRestoreTable))
	})
}

// confirm shows the plan on stderr, and fails unless the user accepts it. It returns the state that binds the restore.
func (p *profileRestore) confirm(c *cobra.Command, api *client.Client, source string) (shown string, err error) {
	dry := p.options
	dry.DryRun = true
	plan, err := sendProfileRestore(c, api, source, dry)
	if err != nil {
		return "", err
	}
	for _, one := range plan.Profiles {
		fmt.Fprintln(p.app.Stderr, table.Printable(one.Name+": "+changesOf(one)))
	}
	if plan.Mismatch != "" && !p.options.Force {
		return "", model.Problemf(model.Conflict,
			"%s: nothing was restored; choose a newer backup, or add --force if these profiles need no migration",
			plan.Mismatch)
	}
	if plan.Mismatch != "" {
		fmt.Fprintln(p.app.Stderr, table.Printable("warning: "+plan.Mismatch))
	}
	yes, err := p.app.AskYes(c.Context(), table.Printable(fmt.Sprintf("Restore %s from the backup of %s?", model.Counted(len(plan.Profiles), "profile"), plan.Backup.Made)))
	if !yes && c.Context().Err() == nil {
		return "", cli.Usage(c, errors.New("not restored: answer yes, or add --yes"))
	}
	return plan.Confirm, err
}

func sendProfileRestore(c *cobra.Command, api *client.Client, source string, o client.ProfileRestoreOptions) (r model.ProfileRestore, err error) {
	if o.Stored == "" {
		f, err := os.Open(source)
		if err != nil {
			return r, err
		}
		defer f.Close()
		info, err := f.Stat()
		if err != nil {
			return r, err
		}
		o.File, o.Size = f, info.Size()
	}
	return api.RestoreProfiles(c.Context(), o)
}

func changesOf(p model.RestoredProfile) string {
	parts := []string{p.Action}
	for _, part := range []struct {
		verb  string
		names []string
	}{{"add params ", p.Added}, {"change params ", p.Changed}, {"remove params ", p.Removed}, {"change ", p.Fields}} {
		if len(part.names) > 0 {
			parts = append(parts, part.verb+strings.Join(part.names, ", "))
		}
	}
	return strings.Join(parts, "; ")
}

func profileRestoreTable(w io.Writer, r model.ProfileRestore) {
	table.Row(w, "backup", fmt.Sprintf("%s, version %s", table.Seconds(r.Backup.Made), r.Backup.Version))
	for _, p := range r.Profiles {
		table.Said(w, "profile", p.Name+": "+changesOf(p))
	}
	table.Said(w, "mismatch", r.Mismatch)
	table.Row(w, "restored", table.Yes(r.Restored))
}
