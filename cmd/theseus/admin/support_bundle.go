package admin

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/theseusd/theseus/client"
	"github.com/theseusd/theseus/cmd/theseus/cli"
	"github.com/theseusd/theseus/cmd/theseus/table"
	"github.com/theseusd/theseus/internal/os/durable"
	"github.com/theseusd/theseus/model"
)

// writtenBundle is the output of support-bundle.
type writtenBundle struct {
	Name string `json:"name"` // of the file
	model.BundleIndex
}

// otherFormats lists file extensions that would suggest a format other than tar.gz.
var otherFormats = []string{".zip", ".tar", ".7z", ".rar", ".bz2", ".xz", ".zst", ".txt", ".log", ".json", ".yaml", ".yml"}

// SupportBundleCommand returns `theseus support-bundle`.
func SupportBundleCommand(a *cli.App) *cobra.Command {
	c := cli.Leaf("support-bundle [FILE]", "Write an archive with the cluster's state, settings and recent logs", 0, 1, nil)
	c.Long = c.Short + `.

FILE defaults to theseus-support-TIME.tar.gz, and only you may read it. The
endpoint collects it, also without a leader. Its index.txt names each part that
is missing, and why; the command succeeds nevertheless.

It holds no keys, passwords, tokens or profiles, and secrets in free text are
masked. It does hold the names and addresses of hosts and users, and the output
of failed hooks, migrations and service commands: read it before you share it.`
	timeout := cli.Duration(c.Flags(), "timeout", 20*time.Second, "how long to wait for members and checks")
	over := cli.OverwriteFlag(c)
	c.RunE = func(c *cobra.Command, args []string) error {
		file := "theseus-support-" + time.Now().UTC().Format("20060102T150405Z") + ".tar.gz"
		if len(args) > 0 {
			file = args[0]
		}
		if file == "" || file == "-" {
			return cli.Usage(c, fmt.Errorf("FILE %q: expected the name of a file", file))
		}
		if ext := filepath.Ext(file); slices.Contains(otherFormats, strings.ToLower(ext)) {
			return cli.Usage(c, fmt.Errorf("FILE %q: a bundle is a tar.gz archive, not %s: end its name in .tar.gz or .tgz", file, ext))
		}
		if *timeout < time.Second || *timeout > 10*time.Minute {
			return cli.Usage(c, fmt.Errorf("--timeout %s: expected 1s to 10m", *timeout))
		}
		if _, err := os.Stat(filepath.Dir(file)); err != nil {
			return fmt.Errorf("write %s: %w", file, err)
		}
		if err := over.Allows(file); err != nil {
			return err
		}
		return a.With(c, func(api *client.Client) error {
			bundle, err := api.SupportBundle(c.Context(), *timeout)
			if err != nil {
				return err
			}
			index, err := bundleIndex(bundle)
			if err != nil {
				return fmt.Errorf("the response is not a complete support bundle: %w", err)
			}
			if err := over.Allows(file); err != nil { // the file may have been created meanwhile
				return err
			}
			if err := durable.WriteBytes(file, 0o600, bundle); err != nil {
				return err
			}
			return cli.ShowValue(a, c, writtenBundle{file, index}, table.Of(bundleTable))
		})
	}
	return c
}

// bundleIndex reads the whole archive, and returns its index.
func bundleIndex(bundle []byte) (index model.BundleIndex, err error) {
	zip, err := gzip.NewReader(bytes.NewReader(bundle))
	if err != nil {
		return index, err
	}
	for files := tar.NewReader(zip); err == nil; {
		var h *tar.Header
		if h, err = files.Next(); err == nil && path.Base(h.Name) == "index.json" {
			err = json.NewDecoder(files).Decode(&index)
		}
	}
	if err != io.EOF {
		return index, err
	}
	if len(index.Parts) == 0 {
		return index, errors.New("it has no index")
	}
	_, err = io.Copy(io.Discard, zip) // verifies the checksum
	return index, err
}

func bundleTable(w io.Writer, b writtenBundle) {
	var missing []string
	for _, p := range b.Parts {
		if p.Missing != "" {
			missing = append(missing, p.File+": "+p.Missing)
		}
	}
	table.Row(w, "wrote", b.Name)
	table.Row(w, "parts", fmt.Sprintf("%d of %d, collected by %s", len(b.Parts)-len(missing), len(b.Parts), b.Through))
	table.Said(w, "missing", missing...)
}
