package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
	"github.com/theseusd/theseus/store/export"
)

// The code in backup*.go implements `theseus backup`.

// BackupCommand returns `theseus backup`.
func BackupCommand(a *cli.App) *cobra.Command {
	return cli.Group("backup", "Back up the cluster's records, and restore them",
		createCommand(a),
		a.Reader("list", "List the backups on all members, newest first", table.Of(backupsTable), "backups"),
		getCommand(a),
		cli.Leaf("remove NAME", "Remove a backup from all members that have it", 1, 1, func(c *cobra.Command, args []string) error {
			return a.Write(c, "DELETE", client.Path("backups", args[0]), nil, "removed %s", args[0])
		}),
		scheduleCommand(a), verifyBackupCommand(a), restoreCommand(a), dismissCommand(a))
}

func dismissCommand(a *cli.App) *cobra.Command {
	return cli.Leaf("dismiss", "Accept what has been missing since a restore", 0, 0, func(c *cobra.Command, _ []string) error {
		return a.With(c, func(api *client.Client) error {
			err := api.DismissRestoreGaps(c.Context())
			return a.Tell(err, "`theseus status` no longer names what the restore has left out, or left unchecked")
		})
	})
}

func createCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("create", "Create a backup on the member that receives the request", 0, 0, nil)
	c.Long = c.Short + `.

It holds profiles, users with the hashes of their passwords, labels, patch schedules,
withheld versions and the history. It holds no key of the cluster's CA and no tokens. It is stored in
the data directory, below backups, and only its owner may read it. One more
member keeps a copy.`
	reason := c.Flags().String("reason", "", "reason, shown in the list of backups")
	to := c.Flags().String("to", "", "download it into this file too (needs the role admin)")
	over := cli.OverwriteFlag(c)
	c.RunE = func(c *cobra.Command, _ []string) error {
		if *to == "" {
			if err := cli.Without(c, "without --to", "force"); err != nil {
				return err
			}
		}
		return a.With(c, func(api *client.Client) error {
			if err := over.Allows(*to); err != nil { // check the output file before creating the backup
				return err
			}
			var raw json.RawMessage
			if err := api.Backup(c.Context(), *reason, &raw); err != nil {
				return err
			}
			b, err := table.Decode[model.Backup](raw)
			if err == nil && *to != "" {
				if err := fetchBackup(c.Context(), api, b.Name, *to); err != nil {
					return &unfetchedError{err, b}
				}
			}
			if err != nil {
				return err
			}
			return a.ShowChanged(c, raw, table.Of(backupTable))
		})
	}
	return c
}

// unfetchedError reports that a backup was created but not downloaded.
type unfetchedError struct {
	error
	made model.Backup
}

func (e *unfetchedError) Unwrap() error { return e.error }

// Advice says where the backup is.
func (e *unfetchedError) Advice() string {
	return fmt.Sprintf("backup %s was created and is stored on %s; no file was written: `theseus backup get %s FILE` fetches it", e.made.Name, strings.Join(e.made.Copies, ", "), e.made.Name)
}

func getCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("get NAME FILE", "Download a backup through any member", 2, 2, nil)
	over := cli.OverwriteFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		return a.With(c, func(api *client.Client) error {
			if err := over.Allows(args[1]); err != nil {
				return err
			}
			return a.Tell(fetchBackup(c.Context(), api, args[0], args[1]), "wrote %s", args[1])
		})
	}
	return c
}

// fetchBackup downloads a backup. The file gets its final name only once it is complete and readable.
func fetchBackup(ctx context.Context, api *client.Client, name, file string) error {
	tmp := filepath.Join(filepath.Dir(file), "."+filepath.Base(file)+".tmp")
	err := durable.Create(tmp, 0o600, func(w io.Writer) error {
		_, err := api.Download(ctx, client.Path("backups", name), w)
		return err
	})
	if err == nil {
		_, err = readBackup(tmp)
	}
	if err != nil {
		return errors.Join(err, os.RemoveAll(tmp))
	}
	return durable.Rename(tmp, file)
}

func readBackup(path string) (model.BackupContents, error) {
	f, err := os.Open(path)
	if err != nil {
		return model.BackupContents{}, err
	}
	defer f.Close()
	return export.ReadBackup(f, nil)
}

// readBackupArgument reads the backup file given as a command's FILE argument. If the file is missing, the
// error explains how to download a stored backup, which the user may have meant.
func readBackupArgument(file string) (model.BackupContents, error) {
	found, err := readBackup(file)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		err = cli.Advise(err, "`theseus backup list` shows the names of stored backups, and `theseus backup get NAME FILE` downloads one")
	case err != nil:
		err = fmt.Errorf("%s: %w", file, err)
	}
	return found, err
}

func verifyBackupCommand(a *cli.App) *cobra.Command {
	return cli.Offline(cli.Leaf("verify FILE", "Verify a backup file offline", 1, 1, func(c *cobra.Command, args []string) error {
		found, err := readBackupArgument(args[0])
		if err != nil {
			return err
		}
		return cli.ShowValue(a, c, found, table.Of(backedUpTable))
	}))
}

func restoreCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("restore FILE", "Restore a backup into a new cluster, or single profiles into a running one", 1, 1, nil)
	c.Long = c.Short + `.

Without --profile the cluster must be new: no profiles, no users but the initial one,
no upgrades. Its records are replaced on all members at once, the users and
their passwords too, and every login ends. It keeps its members and its CA, and
gets a new id.

With --profile only those profiles are created or replaced, all or none. FILE
may then also be the name of a stored backup. A backup is refused if a migration
may separate its data from the cluster's.`
	profiles := profileRestoreFlags(a, c)
	yes := c.Flags().Bool("yes", false, "do not ask for confirmation")
	c.RunE = func(c *cobra.Command, args []string) error {
		if single, err := profiles.requested(c); err != nil {
			return err
		} else if single {
			return profiles.run(c, args[0], *yes)
		}
		found, err := readBackupArgument(args[0])
		if err != nil {
			return err
		}
		if !*yes {
			if err := confirmRestore(a, c, found); err != nil {
				return err
			}
		}
		return a.WithGuards(c, func(api *client.Client) error { return restore(a, c, api, args[0]) })
	}
	return c
}

// confirmRestore prompts the user, and returns an error unless the answer is yes.
func confirmRestore(a *cli.App, c *cobra.Command, found model.BackupContents) error {
	yes, err := a.AskYes(c.Context(), fmt.Sprintf("Replace the records of this cluster with %s and %s from %s, version %s?",
		model.Counted(found.Profiles, "profile"), model.Counted(found.Users, "user"), found.Header.Made, found.Header.Version))
	if !yes && c.Context().Err() == nil {
		return cli.Usage(c, errors.New("not restored: answer yes, or add --yes"))
	}
	return err
}

func restore(a *cli.App, c *cobra.Command, api *client.Client, path string) error {
	f, err := os.Open(path)
	if err != nil {
		return err
	}
	defer f.Close()
	info, err := f.Stat()
	if err != nil {
		return err
	}
	r, err := api.Restore(c.Context(), f, info.Size())
	return a.Tell(err, "restored %s and %s; log in with the passwords from the backup", model.Counted(r.Profiles, "profile"), model.Counted(r.Users, "user"))
}

func backupsTable(w io.Writer, list model.BackupList) {
	table.Head(w, "NAME", "MADE", "VERSION", "SIZE", "STORED ON", "BY", "REASON")
	for _, b := range list.Backups {
		table.Row(w, b.Name, table.Seconds(b.Made), b.Version, table.Size(b.Size), strings.Join(b.Copies, ", "), b.By, b.Reason)
	}
	for _, name := range list.Silent {
		if cause := list.Errors[name]; cause != "" {
			table.Row(w, name+" cannot list its backups: "+cause)
		} else {
			table.Row(w, name+" did not answer: its backups are not in this list")
		}
	}
}

func backupTable(w io.Writer, b model.Backup) {
	table.Row(w, "name", b.Name)
	table.Row(w, "made", table.Seconds(b.Made))
	table.Row(w, "version", b.Version)
	table.Row(w, "size", table.Size(b.Size))
	table.Row(w, "sha256", b.SHA256+" (without the last line)")
	table.Row(w, "stored on", strings.Join(b.Copies, ", "))
	table.Optional(w, "no copy", b.Alone)
}

func backedUpTable(w io.Writer, c model.BackupContents) {
	table.Row(w, "made", table.Seconds(c.Header.Made))
	table.Row(w, "by", c.Header.By)
	table.Row(w, "reason", c.Header.Reason)
	table.Row(w, "cluster", c.Header.Cluster)
	table.Row(w, "version", c.Header.Version)
	table.Row(w, "profiles", strconv.Itoa(c.Profiles))
	table.Row(w, "users", strconv.Itoa(c.Users))
	table.Row(w, "records", strconv.Itoa(c.Records))
	table.Row(w, "sha256", c.SHA256+" (without the last line)")
}
