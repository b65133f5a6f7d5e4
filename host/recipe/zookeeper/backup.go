package zookeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// backup copies the files from which a server can recover. ZooKeeper allows that while it runs.
func backup(ctx context.Context, in *driver.Instance) error {
	c, _, err := readConfig(in)
	if err != nil {
		return err
	}
	list := func(dir, pattern string) []string {
		files, _ := filepath.Glob(filepath.Join(in.Path(dir), "version-2", pattern)) // no match is reported below
		return files
	}
	files := recoverySet(list(c["dataDir"], "snapshot.*"), list(cmp.Or(c["dataLogDir"], c["dataDir"]), "log.*"))
	if len(files) == 0 {
		return fmt.Errorf("found no snapshot in the dataDir %q: let the user of the commands read it, or give --no-backup", c["dataDir"])
	}
	for _, file := range files {
		if err := ctx.Err(); err != nil {
			return fmt.Errorf("copy ZooKeeper's data: %w", err)
		}
		if err := copyInto(in.Getenv("THESEUS_BACKUP"), file); err != nil {
			return fmt.Errorf("copy ZooKeeper's data: %w", err)
		}
	}
	return nil
}

// recoverySet returns the last two snapshots, since the newest may be unfinished, and the logs that continue them.
func recoverySet(snapshots, logs []string) []string {
	if len(snapshots) == 0 {
		return nil
	}
	byZxid := func(a, b string) int { return cmp.Compare(zxid(a), zxid(b)) }
	slices.SortFunc(snapshots, byZxid)
	slices.SortFunc(logs, byZxid)
	snapshots = snapshots[max(len(snapshots)-2, 0):]
	for len(logs) > 1 && zxid(logs[1]) <= zxid(snapshots[0]) {
		logs = logs[1:]
	}
	return slices.Concat(snapshots, logs)
}

// zxid returns the number in a name such as snapshot.1f.gz, or 0.
func zxid(file string) uint64 {
	n, _ := strconv.ParseUint(strings.Split(filepath.Base(file), ".")[1], 16, 64)
	return n
}

func copyInto(dir, file string) error {
	from, err := os.Open(file)
	if err != nil {
		return err
	}
	defer from.Close()
	to, err := os.OpenFile(filepath.Join(dir, filepath.Base(file)), os.O_WRONLY|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	_, err = io.Copy(to, from)
	return errors.Join(err, to.Close())
}
